// The workplace's entry point. Each address has its own HTML file, which names the page.

import "./ui/tokens.css";
import "./lib/theme";
import { render } from "preact";
import { loadLanguage } from "./lib/language";
import Workplace from "./shell";
import { Workforce } from "./shell/workforce";
import SignIn from "./sign-in";
import Start from "./start";
import Wall from "./wall";
// After the shell, so that the order of the style sheets is the workplace's.
import PracticeFrame from "./inbox/practice/frame";

const root = document.getElementById("page");
const View = { start: Start, "sign-in": SignIn, wall: Wall, practice: PracticeFrame, planner: Workforce }[root?.dataset.page ?? ""] ?? Workplace;
if (root) loadLanguage().then(() => render(<View />, root));
