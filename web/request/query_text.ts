/** `URLSearchParams` replaces bytes that are not UTF-8, which would damage a value without an error. */
import { HttpError } from "../http_error.ts";
import { queryOf } from "../routing/path.ts";

const ESCAPES = /(?:%[\da-f]{2})+/gi;

function isUtf8(pair: string): boolean {
  try {
    pair.replace(ESCAPES, decodeURIComponent);
    return true;
  } catch {
    return false;
  }
}

/** Whether a decoded text may have had such bytes. */
export function mayBeDamaged(text: string): boolean {
  return text.includes("\ufffd");
}

/**
 * Checks the parameters of a URL that the application reads. Others, such as those that an
 * advertiser adds to a link, do no harm.
 *
 * @throws {HttpError} 400 if one is not UTF-8.
 */
export function checkQueryText(url: string, isRead: (name: string) => boolean): void {
  for (const pair of queryOf(url).split("&")) {
    const [name = ""] = new URLSearchParams(pair).keys();
    if (!isRead(name) || isUtf8(pair)) continue;
    throw new HttpError(400, `Cannot read the query parameter "${name}": it is not UTF-8`);
  }
}

/** Returns the names and values of a URL's query, after {@linkcode checkQueryText}. */
export function queryFields(url: URL, isRead: (name: string) => boolean): [string, string][] {
  const fields = [...url.searchParams];
  if (fields.some((field) => field.some(mayBeDamaged))) checkQueryText(url.href, isRead);
  return fields;
}
