// The workforce pages, loaded on demand.

import * as link from "link:workforce";
import { onDemand } from "./on-demand";

export const Workforce = onDemand("workforce", link, { hasStyle: true });
