/** The parts of `web/http2` that other units of the package use. Users cannot import this file. */
export { AcmeClient, type AcmeOptions } from "./acme.ts";
export type { TlsServer } from "./tls_server.ts";
