// The parts that the pages of Settings are built from.

export { Copy } from "./copy";
export { Advanced, Editor, Section } from "./editor";
export { Failure, type Fault, FaultList, faultsOf, pointerOf, Refusal } from "./faults";
export * from "./fields";
export { useUnsaved } from "./guard";
export * from "./parse";
export type { PageProps, SettingsPage } from "./registry";
