import { hostnameOf } from "../../../_internal/net/address.ts";
import { closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { type ClientTls, dial } from "../../../_internal/net/dial.ts";
import { deadline, systemClock } from "../../../_internal/time.ts";
import type { BrokerAddress } from "../kafka/address.ts";
import { type ApiName, APIS, type NewRequest, type Response } from "../kafka/protocol/apis.ts";
import { decodeResponse, encodeRequest, PieceReader } from "../kafka/protocol/frames.ts";
import { check } from "../kafka/protocol/kafka_error.ts";
import { logIn, type SaslMechanism } from "../kafka/protocol/sasl.ts";
import { int32At } from "../log/record_batch.ts";
import type { Link, Network } from "./cluster.ts";

const MAX_RESPONSE_BYTES = 2 ** 28;
const CONNECT_TIMEOUT_MS = 10_000;
/** The share of a login's lifetime after which it is repeated. */
const RENEWAL_SHARE = 0.8;

async function ask<Name extends ApiName>(
  link: Link,
  api: Name,
  version: number,
  request: NewRequest<Name>,
): Promise<Response<Name>> {
  const header = { api, version, correlationId: 0, clientId: "" };
  return decodeResponse(header, await link.exchange(encodeRequest(header, request)));
}

/** The escapes of one character in UTF-8, whose first byte gives its length. */
const ESCAPED_CHARACTER = /%(?:[0-7]\w|[cd]\w%[89ab]\w|e\w(?:%[89ab]\w){2}|f\w(?:%[89ab]\w){3})/gi;

/** Decodes a part of a URL, in which a percent sign that begins no character stands for itself. */
function withoutEscapes(part: string): string {
  return part.replace(ESCAPED_CHARACTER, (escapes) => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });
}

/** Logs in, and returns how long that lasts; 0 for no limit. */
async function authenticate(
  link: Link,
  mechanism: SaslMechanism,
  url: URL,
  version: number,
): Promise<number> {
  check("log in", await ask(link, "SaslHandshake", 1, { mechanism }));
  const exchange = logIn(mechanism, withoutEscapes(url.username), withoutEscapes(url.password));
  let lifetimeMs = 0;
  for (let step = await exchange.next(); !step.done;) {
    const token = new TextEncoder().encode(step.value);
    const response = await ask(link, "SaslAuthenticate", version, { token });
    check("log in", response);
    step = await exchange.next(new TextDecoder().decode(response.token));
    lifetimeMs = response.lifetimeMs;
  }
  return lifetimeMs;
}

/** Logs in, and returns a link that does so again before the login expires. */
async function withLogin(link: Link, mechanism: SaslMechanism, url: URL): Promise<Link> {
  const { apis } = await ask(link, "ApiVersions", 0, {});
  // Brokers before Kafka 2.2 lack the version that tells the lifetime.
  const version = Math.min(apis.find(({ key }) => key === APIS.SaslAuthenticate.key)?.max ?? 0, 1);
  const renew = async (): Promise<number> => {
    const startMs = systemClock.monotonic();
    const lifetimeMs = await authenticate(link, mechanism, url, version);
    return lifetimeMs > 0 ? startMs + lifetimeMs * RENEWAL_SHARE : Infinity;
  };

  let renewalMs = await renew();
  return {
    close: () => link.close(),
    async exchange(frame) {
      if (systemClock.monotonic() >= renewalMs) renewalMs = await renew();
      return await link.exchange(frame);
    },
  };
}

function parseUrl(text: string): URL {
  const url = URL.parse(text.includes("://") ? text : `kafka://${text}`);
  const isPlain = url?.hostname && url.search === "" && url.pathname.length <= 1;
  if (isPlain && /^kafkas?:$/.test(url.protocol)) return url;
  throw new TypeError(
    "Cannot connect to Kafka: a URL has the form kafka://USER:PASSWORD@HOST:PORT",
  );
}

/** Reaches brokers by TCP. The first URL's login and scheme hold for all. */
export function socketNetwork(
  texts: readonly string[],
  options: { tls?: ClientTls | undefined; mechanism?: SaslMechanism | undefined },
): Network {
  const urls = texts.map(parseUrl);
  const first = urls[0] ?? parseUrl("");
  const tls = options.tls ?? (first.protocol === "kafkas:" ? {} : undefined);
  const open = async ({ hostname, port }: BrokerAddress): Promise<Link> => {
    const timeoutMs = CONNECT_TIMEOUT_MS;
    const stream = await dial({ hostname, port }, { tls, keepAlive: true, timeoutMs });
    const reader = new PieceReader(stream);
    const link = {
      close: () => closeStream(stream),
      async exchange(frame: Uint8Array) {
        stream.ref();
        await writeAll(stream, frame);
        const start = await reader.read(4);
        const size = start ? int32At(start, 0) >>> 0 : 0;
        if (size > MAX_RESPONSE_BYTES) throw new Error("the response is not Kafka's");
        const response = start && await reader.read(size);
        if (response === undefined) throw new Error("it has closed the connection");
        stream.unref();
        return response;
      },
    };
    if (first.username === "") return link;
    try {
      const login = withLogin(link, options.mechanism ?? "SCRAM-SHA-256", first);
      return await deadline(
        login,
        timeoutMs,
        () => Promise.reject(new Error("the login has timed out")),
      );
    } catch (error) {
      link.close();
      throw error;
    }
  };
  const seeds = urls.map((url) => () =>
    open({ hostname: hostnameOf(url), port: Number(url.port || 9092) })
  );
  // A single broker behind a port mapping may not know the address by which it is reached.
  return {
    seeds,
    open: (broker, isAlone) => isAlone && seeds.length === 1 ? seeds[0]!() : open(broker),
  };
}
