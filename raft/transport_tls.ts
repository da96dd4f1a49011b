import { PEM_TEXT, PEM_TEXTS } from "../_internal/net/pem_rules.ts";
import { checkOptions } from "../_internal/options.ts";
import { requiring } from "./_options.ts";
import { RaftError } from "./errors.ts";

/**
 * Mutual TLS between members. All values are PEM text.
 *
 * @category Transports
 */
export interface TransportTls {
  /**
   * The member's certificate chain, which it shows both as a server and as a client. It must name
   * the host of the member's address, or `localhost` for a Unix socket.
   */
  cert: string;
  /** The certificate's private key. */
  key: string;
  /** The only authorities that are trusted. Anyone with a certificate from them can act as any member. */
  caCerts: readonly string[];
}

const RULES = { cert: PEM_TEXT, key: PEM_TEXT, caCerts: PEM_TEXTS };

/** Checks the option `tls`, and returns the settings to go on with. */
export function checkTransportTls(given: TransportTls): TransportTls {
  const owner = "RpcTransport({ tls })";
  const tls = checkOptions(owner, given, RULES, requiring("cert", "key", "caCerts"));
  if (tls.caCerts.length > 0) return tls;
  throw new RaftError("invalid_argument", `${owner}: caCerts must have at least one authority`);
}
