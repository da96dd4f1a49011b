import type { Log } from "../../_internal/log.ts";
import type { ServiceContext } from "./service.ts";

/** Puts a database's entries into the stack's log. A client's refused write is not the operator's alarm. */
export function logOf({ record, log }: ServiceContext, service: string): Log {
  return ({ time: _, level, message, ...details }) => {
    if (level === "debug") return;
    const fields = Object.entries(details).filter(([, value]) => value !== undefined)
      .map(([name, value]) =>
        `${name}=${JSON.stringify(value instanceof Error ? value.message : value)}`
      );
    const line = [message, ...fields].join(" ");
    if (record) record({ level: "refused" in details ? "info" : level, service, message: line });
    else if (level === "error") log(line);
  };
}
