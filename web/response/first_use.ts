/** Gives middleware a handler's own response, without passing one user's headers on to the next. */
import { copyResponse } from "./copy_response.ts";
import { isForeign } from "./decoded_response.ts";

/** The request that may change each response, and the headers that the response had before. */
const firstUses = new WeakMap<Response, { owner: object; fields: [string, string][] }>();

/** Returns the response itself to its first request, and to others a copy with its original headers. */
export function copyIfReused(response: Response, owner: object): Response {
  // Middleware could not change its headers.
  if (isForeign(response)) return copyResponse(response);

  const first = firstUses.get(response);
  if (first === undefined) firstUses.set(response, { owner, fields: [...response.headers] });
  if (first === undefined || first.owner === owner) return response;

  const copy = copyResponse(response);
  for (const name of [...copy.headers.keys()]) copy.headers.delete(name);
  for (const [name, value] of first.fields) copy.headers.append(name, value);
  return copy;
}
