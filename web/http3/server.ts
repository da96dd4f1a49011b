import { captureContext } from "../../_internal/async_context.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { QuicHost, QuicListener, QuicProtocol } from "../handler.ts";
import { Endpoint } from "./_endpoint.ts";
import { requireQuic, transportOf } from "./_quic.ts";
import { ServerConnection } from "./_server_connection.ts";
import { errorNumberOf } from "./http3_error.ts";
import { completeLimits, type Http3Limits } from "./http3_limits.ts";

const RULES: OptionRules<Http3Options> = { limits: "object", announcedPort: "port" };
const MAX_HANDSHAKES = 1_024;
const ANNOUNCED_SECONDS = 86_400;

/** Options of {@linkcode http3}. */
export interface Http3Options {
  /** Bounds on what clients may do; those not given are {@linkcode DEFAULT_HTTP3_LIMITS}. */
  limits?: Partial<Http3Limits>;
  /**
   * The UDP port that `Alt-Svc` names, where a container or a firewall maps it to the server's.
   *
   * @default {the server's port}
   */
  announcedPort?: number;
}

/**
 * Makes the HTTP/3 side of a server (RFC 9114), for the option `http3` of `serve()` and `serveTls()`.
 * It listens on the UDP port with the server's number, and responses over TCP announce it.
 *
 * @throws {Http3Error} With the code `unsupported` on Node.js, and on Deno without `--unstable-net`.
 * @throws {RangeError} If a limit is unknown or not a positive number.
 */
export function http3(options: Http3Options = {}): QuicProtocol {
  const { limits, announcedPort } = checkOptions("http3()", options, RULES);
  const complete = completeLimits(limits);
  requireQuic();
  return { listen: (host) => new Http3Listener(host, complete, announcedPort || host.port) };
}

class Http3Listener implements QuicListener {
  readonly altSvc: string;
  readonly #host: QuicHost;
  readonly #limits: Http3Limits;
  readonly #endpoint: Endpoint;
  readonly #connections = new Set<ServerConnection>();
  readonly #context = outsideTrace(captureContext);
  #handshakes = 0;

  constructor(host: QuicHost, limits: Http3Limits, announcedPort: number) {
    this.altSvc = `h3=":${announcedPort}"; ma=${ANNOUNCED_SECONDS}`;
    this.#host = host;
    this.#limits = limits;
    this.#endpoint = Endpoint.bind(host.hostname, host.port);
    host.signal.addEventListener("abort", () => {
      for (const connection of this.#connections) connection.shutdown();
    }, { once: true });
  }

  setCertificate({ cert, key }: { cert: string; key: string }): void {
    const options = { ...transportOf(this.#limits, true), cert, key, alpnProtocols: ["h3"] };
    const accept = (incoming: Deno.QuicIncoming) =>
      this.#context.run(() => void this.#serve(incoming));
    outsideTrace(() => this.#endpoint.listen(options, accept));
  }

  async #serve(incoming: Deno.QuicIncoming): Promise<void> {
    const host = this.#host;
    if (host.signal.aborted || this.#handshakes >= MAX_HANDSHAKES) return incoming.refuse();
    let quic: Deno.QuicConn;
    this.#handshakes++;
    try {
      // Nothing is read before the handshake is complete, so replayed early data has no effect.
      quic = await incoming.accept();
    } catch {
      return;
    } finally {
      this.#handshakes--;
    }
    const remoteAddr: Deno.NetAddr = { ...quic.remoteAddr, transport: "udp" };
    const leave = host.admit(remoteAddr, () => connection.cutOff());
    if (leave === undefined) {
      return quic.close({ closeCode: errorNumberOf("excessive_load"), reason: "Server busy" });
    }
    const addresses = { remoteAddr, localAddr: this.#endpoint.addr, secure: true };
    const connection: ServerConnection = new ServerConnection(quic, host, this.#limits, addresses);
    this.#connections.add(connection);
    if (host.signal.aborted) connection.shutdown();
    await connection.run();
    this.#connections.delete(connection);
    leave();
  }

  close(): Promise<void> {
    for (const connection of this.#connections) connection.cutOff();
    return this.#endpoint.stop(this.#handshakes > 0);
  }
}
