// The sections, as entries in the inbox's command bar.

import { useCommands } from "../inbox/state/commands";
import { hrefOf, navigate } from "../lib/route";
import { t } from "./messages";
import { allowedSections, section } from "./sections";

export function useSectionCommands(): void {
  useCommands(() => {
    const elsewhere = allowedSections.peek().filter((one) => one !== section.peek());
    return elsewhere.map(({ name, icon }) => ({ label: t("go-to", { section: t(`section-${name}`) }), icon, run: () => navigate(hrefOf([name])) }));
  });
}
