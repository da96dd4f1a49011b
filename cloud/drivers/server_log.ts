/** `run --server-log`: the lines of each server and fork, on standard error. */
import { optionalVariable } from "../../_internal/permissions.ts";
import type { ServiceDescription } from "../stack/definition.ts";
import { mainDoorOf } from "./doors.ts";
import type { DriverContext } from "./driver.ts";

export const SERVER_LOG_VARIABLE = "GROUNDWORK_SERVER_LOG";

/** Returns the context with its `print`. If the run asks for the log, that and `log` also show their lines. */
export function withServerLog<Options, Data>(
  definition: ServiceDescription,
  context: DriverContext<Options, Data>,
): DriverContext<Options, Data> {
  const { stack, doors, log } = context;
  const isWanted = /^(?:1|true)$/.test(optionalVariable(SERVER_LOG_VARIABLE) ?? "");
  if (!isWanted) return { ...context, print: stack?.print };

  const show = (text: string): void => {
    // The port tells the forks apart, and is what a test has in its URL.
    const port = doors.portOf(mainDoorOf(definition));
    const label = port === undefined ? definition.name : `${definition.name}:${port}`;
    console.error(text.trimEnd().split("\n").map((line) => `${label} | ${line}`).join("\n"));
  };
  return {
    ...context,
    print(text) {
      stack?.print?.(text);
      show(text);
    },
    log(entry) {
      log(entry);
      if (entry.level !== "debug") show(entry.message);
    },
  };
}
