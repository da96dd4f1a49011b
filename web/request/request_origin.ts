/** The way back to the request that `Deno.serve` made, which is the only one that it upgrades. */

/** The request that a stand-in was made from. */
export const GIVEN = Symbol("given");

/** For each request that middleware put in another's place, the one that the server made. */
const origins = new WeakMap<Request, Request>();

/** Records that a request takes the place of another. */
export function markReplacement(request: Request, replaced: Request): void {
  const origin = originOf(replaced);
  if (origin !== request) origins.set(request, origin);
}

/** The request as its server made it, before a path was changed or middleware replaced it. */
export function originOf(request: Request): Request {
  const given = (request as { [GIVEN]?: Request })[GIVEN];
  return origins.get(request) ??
    (given === undefined ? request : originOf(given));
}
