// Campaigns, loaded on demand. Their style rules are in `app.css`.

import * as link from "link:campaigns";
import { onDemand } from "./on-demand";

export const Campaigns = onDemand("campaigns", link);
