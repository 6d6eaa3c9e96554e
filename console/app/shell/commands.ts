// The shell's entries in the command bar.

import { ArrowLeftRight, Languages, LogOut, Moon, Sun } from "lucide-preact";
import { switchAddress } from "../api/session";
import { useCommands } from "../inbox/state/commands";
import { toggleLanguage } from "../lib/language";
import { hrefOf, navigate } from "../lib/route";
import { chooseTheme, isDark } from "../lib/theme";
import { askToSignOut, leavingFor } from "./account";
import { t } from "./messages";
import { allowedSections, section } from "./sections";

export function useShellCommands(): void {
  useCommands(() => {
    const [address, otherTheme] = [switchAddress.peek(), isDark.peek() ? "light" : "dark"] as const;
    const elsewhere = allowedSections.peek().filter((one) => one !== section.peek());
    return [
      ...elsewhere.map(({ name, icon }) => ({ label: t("go-to", { section: t(`section-${name}`) }), icon, run: () => navigate(hrefOf([name])) })),
      { label: t(`use-${otherTheme}`), icon: isDark.peek() ? Sun : Moon, run: () => chooseTheme(otherTheme) },
      { label: t("language"), icon: Languages, run: toggleLanguage },
      address !== null && { label: t("switch"), icon: ArrowLeftRight, run: () => (leavingFor.value = "switch") },
      { label: t("sign-out"), icon: LogOut, run: askToSignOut },
    ];
  });
}
