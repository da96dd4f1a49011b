/** Upgrades under `Deno.serve` that wait until their response has passed all middleware. */
import { originOf } from "./request_origin.ts";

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
