import { join } from "@std/path";
import { checkOptions } from "../../../_internal/options.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { containersPage } from "./page.ts";
import type { Service, ServiceContext } from "../../stack/service.ts";
import { CONTAINERS } from "./definition.ts";

/** Options of {@linkcode containersService}. */
export interface ContainersServiceOptions {
  /** The containers' data folder. [default: `$GROUNDWORK_CONTAINER_DATA`, or `containers` in the stack's] */
  data?: string;
}

/** A page of the console that lists containers with their logs and usage. It has no port, and only reads. */
export function containersService(options: ContainersServiceOptions = {}): Service {
  const { data } = checkOptions("containersService()", options, { data: "string" });
  let folder = "";
  return new class extends DefinedService {
    readonly page = containersPage(() => folder);

    protected override open(context: ServiceContext): [] {
      folder = data ??
        (Deno.env.get("GROUNDWORK_CONTAINER_DATA") || join(context.dataDir, this.name));
      return [];
    }

    protected override close(): void {}
  }(CONTAINERS);
}
