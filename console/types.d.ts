// Types of the vendored modules, which are served beside the pages.
declare module "*/htm-preact.js" {
  export function html(strings: TemplateStringsArray, ...values: unknown[]): unknown;
  export function h(type: unknown, props: object | null, ...children: unknown[]): unknown;
  export function render(tree: unknown, parent: Element): void;
  export function useState<T>(first: T | (() => T)): [T, (next: T | ((before: T) => T)) => void];
  export function useEffect(effect: () => void | (() => void), inputs?: readonly unknown[]): void;
  export function useLayoutEffect(effect: () => void | (() => void), inputs?: readonly unknown[]): void;
  export function useRef<T>(first: T): { current: T };
  export function useMemo<T>(make: () => T, inputs: readonly unknown[]): T;
}

declare module "*/uplot.js" {
  export default class Plot {
    constructor(options: object, data: (number | null)[][], parent: Element);
    static paths: { bars(options?: object): unknown; stepped(options?: object): unknown };
    setSize(size: { width: number; height: number }): void;
    setData(data: (number | null)[][]): void;
    destroy(): void;
  }
}

declare module "*/fluent-bundle.js" {
  export class FluentResource {
    constructor(source: string);
  }
  export class FluentBundle {
    constructor(locale: string, options?: object);
    addResource(resource: FluentResource): void;
    hasMessage(id: string): boolean;
    getMessage(id: string): { value: unknown } | undefined;
    formatPattern(pattern: unknown, args: object | undefined, errors: Error[]): string;
  }
}
