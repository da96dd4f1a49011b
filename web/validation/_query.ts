import { queryFields } from "../request/charset.ts";

/** A URL whose query has nothing to decode. */
const PLAIN_QUERY = /^[^?#]*\?(?<query>[\w=&.,:[\]~-]*)$/;

/** As {@linkcode queryFields}. Parsing a URL takes a fifth of a small request, so a plain query is only split. */
export function readQuery(url: string, isRead: (name: string) => boolean): [string, string][] {
  const query = PLAIN_QUERY.exec(url)?.groups?.["query"];
  if (query === undefined) return queryFields(new URL(url), isRead);

  return query.split("&").filter((pair) => pair !== "").map((pair) => {
    const at = pair.indexOf("=");
    return at < 0 ? [pair, ""] : [pair.slice(0, at), pair.slice(at + 1)];
  });
}
