import { ERROR_PHRASES } from "./error_phrase.ts";

const PHRASES: Readonly<Record<number, string>> = {
  100: "Continue",
  101: "Switching Protocols",
  102: "Processing",
  103: "Early Hints",
  200: "OK",
  201: "Created",
  202: "Accepted",
  203: "Non Authoritative Info",
  204: "No Content",
  205: "Reset Content",
  206: "Partial Content",
  207: "Multi Status",
  208: "Already Reported",
  226: "IM Used",
  300: "Multiple Choices",
  301: "Moved Permanently",
  302: "Found",
  303: "See Other",
  304: "Not Modified",
  305: "Use Proxy",
  307: "Temporary Redirect",
  308: "Permanent Redirect",
};

/** Returns the reason phrase of a registered status, and `undefined` for any other. */
export function findStatusText(status: number): string | undefined {
  return PHRASES[status] ?? ERROR_PHRASES[status];
}

/**
 * Returns the reason phrase of a status, such as `Not Found`.
 *
 * @example
 * ```ts
 * import { statusText } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(statusText(404), "Not Found");
 * ```
 *
 * @category Application
 */
export function statusText(status: number): string {
  return findStatusText(status) ?? `Status ${status}`;
}
