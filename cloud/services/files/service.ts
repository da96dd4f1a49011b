import { resolve } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { checkOptions, numeric } from "../../../_internal/options.ts";
import { type HttpServer, staticFiles } from "../../../web/mod.ts";
import { copyFolder } from "../../stack/copy.ts";
import { httpStats, listenHttp, urlOf } from "../../stack/listen.ts";
import { filesPage } from "./page.ts";
import { ManagedService } from "../../stack/managed_service.ts";
import { serviceApp } from "../../stack/service_app.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";

/** Options of {@linkcode fileHost}. */
export interface FileHostOptions {
  /** Port that must be free; without it 8001, or the next free one. 0 for any. */
  port?: number;
}

const DEFAULT_PORT = 8001;
/** Pages of other sites may not embed files, which would tell them something about those. */
const HEADERS = { "cross-origin-resource-policy": "same-site" };

/**
 * A service that serves the folder `files` of the data folder, which it makes: over HTTP with
 * listings, ranges and conditional requests, and as a page of the console.
 */
export function fileHost(options: FileHostOptions = {}): Service {
  return new FileHost(checkOptions("fileHost()", options, { port: numeric("port") }));
}

class FileHost extends ManagedService {
  readonly name = "files";
  readonly title = "Files";
  readonly description = "Serves the files of a folder, with listings, ranges and caching.";
  readonly page: ConsolePage = filesPage(() => this.#folder, () => this.endpoints[0]?.url);
  readonly #port: number | undefined;
  #folder = "";
  #server: HttpServer | undefined;

  constructor(options: FileHostOptions) {
    super();
    this.#port = options.port;
  }

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    this.#folder = resolve(context.dataDir, this.name);
    makePrivateFolder(this.#folder);
    const app = serviceApp(context, this.name);
    const files = staticFiles({ root: this.#folder, listing: true, headers: HEADERS });
    app.get("/*", (c) => files(c.req));
    const choice = {
      name: this.name,
      port: this.#port,
      defaultPort: DEFAULT_PORT,
      option: "--files-port",
    };
    this.#server = await listenHttp(context, choice, app.fetch);
    const url = urlOf(this.#server, context.hostname);
    return [{ label: "HTTP", url, command: `curl ${url}` }];
  }

  async check(): Promise<void> {
    if (!(await Deno.stat(this.#folder)).isDirectory) throw new Error("its folder is gone");
  }

  stats(): Record<string, number> {
    return httpStats(this.#server);
  }

  async backup(folder: string): Promise<void> {
    await copyFolder(this.#folder, folder);
  }

  protected override async close(): Promise<void> {
    await this.#server?.shutdown();
    this.#server = undefined;
  }
}
