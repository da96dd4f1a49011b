import { mkdirSync } from "node:fs";
import { join } from "@std/path";
import { type HttpDriver, httpDriver, type HttpStore } from "../../../drivers/http_driver.ts";
import { CLOCK } from "./definition.ts";

export const driver: HttpDriver<{ zone: string }, string, HttpStore<string>> = httpDriver({
  definition: CLOCK,
  door: () => ({}),
  open({ settings, folder, data: zone = settings.zone }) {
    if (folder !== undefined) mkdirSync(folder, { recursive: true });
    return Promise.resolve({
      handler: () => new Response(zone),
      capture: () => Promise.resolve(zone),
      backup: (target) => Deno.writeTextFile(join(target, "zone"), zone),
      close: () => Promise.resolve(),
    });
  },
  refusal: () => undefined,
});
