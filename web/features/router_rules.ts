import { oneOf } from "../../_internal/options.ts";
import { PATH_RULES } from "../_options.ts";

/** The options of a `Router`, which an `App` takes too. A `CoreApp` has only one matcher. */
export const ROUTER_RULES = { ...PATH_RULES, matcher: oneOf("auto", "compiled", "tree") };
