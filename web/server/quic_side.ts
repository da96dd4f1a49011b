/** The HTTP/3 listener beside a TLS port: its certificate, and its announcement in `Alt-Svc`. */
import type { X509Certificate } from "node:crypto";
import { isIp } from "../../_internal/net/address.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { loadCertificates, type ServerTls } from "../../_internal/net/server_tls.ts";
import type { Handler, QuicHost, QuicListener, QuicProtocol } from "../handler.ts";
import { copyResponse } from "../response/copy_response.ts";

const MAX_KNOWN_HOSTS = 1_024;

type Warn = (message: string, details?: Record<string, unknown>) => void;

/** Whether the system's choice of a TCP port was taken for UDP, so that another choice may do. */
export function isFreePortTaken(port: number, error: unknown): boolean {
  return port === 0 && error instanceof ListenError && /UDP.*in use/.test(error.message);
}

export class QuicSide {
  readonly #protocol: QuicProtocol;
  readonly #warn: Warn;
  /** For the hosts that were asked for lately, whether the certificate is valid for them. */
  readonly #covers = new Map<string, boolean>();
  #listener: QuicListener | undefined;
  #leaf: X509Certificate | undefined;

  /** @throws {TypeError} If HTTP/3 cannot be served with this `tls`. */
  constructor(protocol: QuicProtocol, tls: ServerTls | undefined, warn: Warn) {
    if (typeof protocol.listen !== "function") {
      throw new TypeError('Cannot use "http3": it must be the result of http3()');
    }
    if (tls === undefined) throw new TypeError('Cannot serve HTTP/3 without "tls"');
    if ((tls.authorities ?? tls.ca) !== undefined) {
      throw new TypeError(
        "Cannot serve HTTP/3 with client certificates: Deno's QUIC asks for none",
      );
    }
    this.#protocol = protocol;
    this.#warn = warn;
  }

  /** @throws {ListenError} If the UDP port cannot be bound. */
  listen(host: QuicHost, tls: ServerTls): void {
    this.#listener = this.#protocol.listen(host);
    this.setTls(tls);
  }

  /** Uses the default certificate for new connections. Deno's QUIC cannot choose one by name. */
  setTls(tls: ServerTls): void {
    if (this.#listener === undefined) return;
    const [first, ...others] = loadCertificates(tls);
    if (first!.leaf.fingerprint256 !== this.#leaf?.fingerprint256) {
      this.#listener.setCertificate(first!);
      this.#leaf = first!.leaf;
      this.#covers.clear();
    }
    if (others.length === 0) return;
    this.#warn("HTTP/3 is offered only for the names of the first certificate", {
      names: first!.leaf.subjectAltName,
    });
  }

  /** Wraps the handler of TCP connections. */
  announcing(handler: Handler): Handler {
    return (request, info) => {
      const given = handler(request, info);
      if (!this.#isOffered(request.url)) return given;
      return given instanceof Response
        ? this.#announce(given)
        : Promise.resolve(given).then((response) => this.#announce(response));
    };
  }

  #isOffered(url: string): boolean {
    const start = url.indexOf("//") + 2;
    const host = url.slice(start, url.indexOf("/", start));
    let isCovered = this.#covers.get(host);
    if (isCovered === undefined) {
      const name = host.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
      const leaf = this.#leaf;
      isCovered = (isIp(name) ? leaf?.checkIP(name) : leaf?.checkHost(name)) !== undefined;
      if (this.#covers.size >= MAX_KNOWN_HOSTS) this.#covers.clear();
      this.#covers.set(host, isCovered);
    }
    return isCovered;
  }

  #announce(response: Response): Response {
    // The server itself reports a result that cannot be sent.
    if (!(response instanceof Response) || response.status < 200) return response;
    // Any other value is likely an upstream's, about its own ports.
    if (response.headers.get("alt-svc") === "clear") return response;

    const copy = copyResponse(response);
    copy.headers.set("alt-svc", this.#listener!.altSvc);
    return copy;
  }

  async close(): Promise<void> {
    await this.#listener?.close();
  }
}
