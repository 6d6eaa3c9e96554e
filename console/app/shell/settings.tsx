// Settings, loaded on demand. Their style rules are in `app.css`, at the place where this file is imported.

import * as link from "link:settings";
import { onDemand } from "./on-demand";

export const Settings = onDemand("settings", link);
