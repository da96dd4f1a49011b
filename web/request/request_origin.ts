/**
 * The way back to the request that `Deno.serve` made, which is the only one that it upgrades, and
 * the upgrades that wait until their response has passed all middleware.
 */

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

/** The upgrades that wait for their `App`, by the request that Deno made. */
const waiting = new WeakMap<Request, () => Response>();

/** Returns the response that stands for an upgrade until `finishUpgrade()` carries it out. */
export function deferUpgrade(origin: Request, upgrade: () => Response): Response {
  waiting.set(origin, upgrade);
  return new Response(null, { status: 101 });
}

/** Carries out the upgrade that a response of status 101 stands for, if one is waiting. */
export function finishUpgrade(request: Request, response: Response): Response {
  const origin = originOf(request);
  const upgrade = waiting.get(origin);
  if (upgrade === undefined) return response;
  waiting.delete(origin);

  const upgraded = upgrade();
  for (const [name, value] of response.headers) upgraded.headers.append(name, value);
  return upgraded;
}
