import { importOutsideContext } from "../../_internal/async_context.ts";
import type { TypeLookup } from "./_send.ts";

let mediaTypes: typeof import("./_media_types.ts") | undefined;

/** Returns the look-up in the registry of media types, which the first call loads. */
export async function registeredTypes(): Promise<TypeLookup> {
  mediaTypes ??= await importOutsideContext(() => import("./_media_types.ts"));
  return mediaTypes.contentType;
}
