import type { LogLine } from "../../../servers/loki/mod.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { HttpServer } from "../../drivers/http_driver.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import { driver, type LogsServiceOptions } from "./driver.ts";
import { logsPage, type OpenLogs } from "./page.ts";

export type { LogsServiceOptions };

/**
 * A service with the log server's API on a port, and a page in the console. It stores the stack's own
 * log and what agents send, in the folder `logs` of the data folder. Clients give the stack's password
 * with any user name, or as a bearer token.
 */
export function logsService(options: LogsServiceOptions = {}): Service {
  return new LogsService(driver, options);
}

class LogsService
  extends DriverService<LogsServiceOptions, LogLine[], HttpServer<LogLine[], { open: OpenLogs }>> {
  readonly page: ConsolePage = logsPage(() => this.server?.store.open);
}
