import { resolve } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type HttpServer, staticFiles } from "../../../web/mod.ts";
import { copyFolder } from "../../stack/copy.ts";
import { httpStats, listenHttp } from "../../stack/listen.ts";
import { filesPage } from "./page.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { serviceApp } from "../../stack/service_app.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { FILES } from "./definition.ts";

/** Options of {@linkcode fileHost}. */
export interface FileHostOptions {
  /** Port that must be free; without it 8001, or the next free one. 0 for any. */
  port?: number;
}

/** Pages of other sites may not embed files, which would tell them something about those. */
const HEADERS = { "cross-origin-resource-policy": "same-site" };

/**
 * A service that serves the folder `files` of the data folder, which it makes: over HTTP with
 * listings, ranges and conditional requests, and as a page of the console.
 */
export function fileHost(options: FileHostOptions = {}): Service {
  return new FileHost(FILES, options);
}

class FileHost extends DefinedService<FileHostOptions> {
  readonly page: ConsolePage = filesPage(() => this.#folder, () => this.endpoints[0]?.url);
  #folder = "";
  #server: HttpServer | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    this.#folder = resolve(context.dataDir, this.name);
    makePrivateFolder(this.#folder);
    const app = serviceApp(context, this.name);
    const files = staticFiles({ root: this.#folder, listing: true, headers: HEADERS });
    app.get("/*", (c) => files(c.lazyReq));
    this.#server = await listenHttp(context, this.portChoice(), app.fetch);
    return this.endpointsAt(context, this.#server.addr.port);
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
    await this.#server?.close();
    this.#server = undefined;
  }
}
