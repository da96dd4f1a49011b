import { join } from "@std/path";
import type { HttpServer } from "../../../../web/mod.ts";
import { DefinedService } from "../../../stack/defined_service.ts";
import { listenHttp } from "../../../stack/listen.ts";
import type { Endpoint, Service, ServiceContext } from "../../../stack/service.ts";
import { CLOCK } from "./definition.ts";

class ClockService extends DefinedService<{ zone: string }> {
  #server: HttpServer | undefined;

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    await Deno.mkdir(join(context.dataDir, this.name), { recursive: true });
    const respond = () => new Response(this.options.zone);
    this.#server = await listenHttp(context, this.portChoice(), respond);
    return this.endpointsAt(context, this.#server.addr.port);
  }

  backup(folder: string): Promise<void> {
    return Deno.writeTextFile(join(folder, "zone"), this.options.zone);
  }

  protected override async close(): Promise<void> {
    await this.#server?.shutdown();
  }
}

export function clockService(options: { zone: string }): Service {
  return new ClockService(CLOCK, options);
}
