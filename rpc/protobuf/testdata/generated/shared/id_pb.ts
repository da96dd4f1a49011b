// deno-fmt-ignore-file
// deno-lint-ignore-file
// Types of shared/id.proto, made by "rpc/cli.ts generate".
import type { MessageType } from "../../../mod.ts";

/** The message shared.Id. */
export interface Id {
  /** Field 1. */
  raw: Uint8Array;
}

/** The result of `loadProto<Exports>("shared/id.proto")`. */
export interface Exports {
  Id: MessageType<Id>;
}
