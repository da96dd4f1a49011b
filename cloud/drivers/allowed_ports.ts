/** The ports of other programs that the user lets a test run reach. */
import { optionalVariable } from "../../_internal/permissions.ts";

/** It has the values of `--allow-port`, with commas between them. */
export const ALLOWED_PORTS_VARIABLE = "GROUNDWORK_ALLOW_PORTS";

export function isPortAllowed(port: number): boolean {
  return optionalVariable(ALLOWED_PORTS_VARIABLE)?.split(",").includes(String(port)) ?? false;
}
