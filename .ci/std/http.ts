/** Typed facade of `@std/http` over the plain JavaScript build on npm. */
// Not the package's mod.js: its file server imports a module that the package lacks.
import * as cookie from "npm:deno-std@1.4.0/http/cookie.js";
import * as negotiation from "npm:deno-std@1.4.0/http/negotiation.js";

export interface Cookie {
  name: string;
  value: string;
  expires?: Date | number;
  maxAge?: number;
  domain?: string;
  path?: string;
  secure?: boolean;
  httpOnly?: boolean;
  partitioned?: boolean;
  sameSite?: "Strict" | "Lax" | "None";
  unparsed?: string[];
}
interface Negotiate {
  (request: Pick<Request, "headers">): string[];
  (request: Pick<Request, "headers">, ...choices: string[]): string | undefined;
}

export const accepts: Negotiate = negotiation.accepts;
export const acceptsEncodings: Negotiate = negotiation.acceptsEncodings;
export const acceptsLanguages: Negotiate = negotiation.acceptsLanguages;
export const getCookies: (headers: Headers) => Record<string, string> = cookie.getCookies;
export const setCookie: (headers: Headers, cookie: Cookie) => void = cookie.setCookie;
export const deleteCookie: (
  headers: Headers,
  name: string,
  attributes?: Pick<Cookie, "path" | "domain" | "secure" | "httpOnly" | "partitioned">,
) => void = cookie.deleteCookie;
export { STATUS_TEXT } from "./status.ts";
