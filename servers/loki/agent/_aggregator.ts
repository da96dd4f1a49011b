/** The connection to a server that takes Loki's push: its settings, and one request. */
import { Buffer } from "node:buffer";
import { VERSION } from "../../../_internal/cli/command_line.ts";
import { type Keys, readSecret, type Settings } from "../../common/yaml/settings.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { parseServerUrl } from "../_server_url.ts";
import { HEADERS, PUSH_PATH } from "../protocol.ts";
import { isGzip } from "./_batch.ts";
import type { Batch } from "./_journal.ts";

export const AGGREGATOR_KEYS: Keys = [
  "url",
  "id",
  "token",
  "token_file",
  "username",
  "tenant",
  "ca_file",
  "cert_file",
  "key_file",
];

export interface AggregatorSettings {
  /** The name of its folder in the state. */
  readonly id: string;
  /** `HOST:PORT`. */
  readonly address: string;
  readonly url: URL;
  readonly tenant: string | undefined;
  /** Reads the token's file each time, so that a new token takes effect. */
  readonly authorization: (() => string) | undefined;
  readonly tls: { caCerts?: string[]; cert?: string; key?: string } | undefined;
}

function readAuthorization(settings: Settings): AggregatorSettings["authorization"] {
  settings.atMostOne("token", "token_file");
  const user = settings.mentions("username") ? settings.text("username") : undefined;
  const key = ["token", "token_file"].find((key) => settings.mentions(key));
  if (key === undefined) return user ? settings.fail("username", "it needs a token") : undefined;
  const authorization = () => {
    const token = key === "token" ? settings.text(key) : readSecret(settings.path(key));
    if (user) return `Basic ${Buffer.from(`${user}:${token}`).toString("base64")}`;
    // The runtime's own message would quote the secret.
    if (/[^ -~]/.test(token)) settings.fail(key, "a token is one line of ASCII characters");
    return `Bearer ${token}`;
  };
  authorization();
  return authorization;
}

export function readAggregator(settings: Settings): AggregatorSettings {
  const url = parseServerUrl(settings.text("url")) ??
    settings.fail("url", "expected HOST:PORT, or a URL that starts with http:// or https://");
  if (url.username || url.password) settings.fail("url", "give credentials as username and token");
  if (!url.pathname.endsWith("/push")) url.pathname = url.pathname.replace(/\/$/, "") + PUSH_PATH;
  const address = `${url.hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}`;
  const [ca, cert, key] = ["ca_file", "cert_file", "key_file"]
    .map((key) => settings.mentions(key) ? readSecret(settings.path(key)) : undefined);
  if (!cert !== !key) settings.fail("", "cert_file and key_file go together");
  if ((ca || cert) && url.protocol !== "https:") settings.fail("url", "certificates need https://");
  return {
    id: settings.text("id", address).replace(/[^\w.-]|^\.|^$/g, "_"),
    address,
    url,
    tenant: settings.value("tenant", undefined, "an ID", (it) => /^[!-~]+$/.exec(it)?.[0]),
    authorization: readAuthorization(settings),
    tls: ca || cert ? { ...ca && { caCerts: [ca] }, ...cert && key && { cert, key } } : undefined,
  };
}

/** The result of a request. */
export type Outcome =
  | { readonly kind: "stored" }
  /** Some lines were refused for good; the others are stored. */
  | { readonly kind: "refused"; readonly reason: string; readonly text: string }
  | { readonly kind: "too_large"; readonly reason: string }
  /** `isBusy`: the server is there, and asks for a pause. */
  | { readonly kind: "retry"; readonly reason: string; afterMs: number; isBusy: boolean };

const MAX_REASON_LENGTH = 500, MAX_RETRY_AFTER_MS = 60_000;

/** Loki names each refused line. */
const MAX_TEXT_BYTES = 8 * 2 ** 20;

async function readStart(
  response: { read(): Promise<Uint8Array | null | undefined> },
): Promise<string> {
  const parts: Uint8Array[] = [];
  for (let sizeBytes = 0; sizeBytes < MAX_TEXT_BYTES;) {
    const part = await response.read();
    if (!part) break;
    parts.push(Buffer.from(part));
    sizeBytes += part.length;
  }
  return Buffer.concat(parts).toString();
}

export class Aggregator {
  readonly #settings: AggregatorSettings;
  readonly #agent: string;
  readonly #client: HttpClient;

  constructor(settings: AggregatorSettings, agent: string, timeoutMs: number) {
    this.#settings = settings;
    this.#agent = encodeURIComponent(agent);
    const limits = {
      connectTimeoutMs: timeoutMs,
      headTimeoutMs: timeoutMs,
      bodyTimeoutMs: timeoutMs,
    };
    this.#client = new HttpClient({ limits, ...settings.tls && { tls: settings.tls } });
  }

  /** Sends a batch once. It never rejects. */
  async push({ id, lines, body }: Batch, lagBytes: number, nowMs: number): Promise<Outcome> {
    const { url, tenant, authorization } = this.#settings;
    try {
      const headers = {
        "content-type": "application/json",
        "user-agent": `groundwork/${VERSION}`,
        [HEADERS.agent]: this.#agent,
        [HEADERS.lagBytes]: String(lagBytes),
        [HEADERS.clockMs]: String(nowMs),
        ...lines > 0 && { [HEADERS.batch]: id },
        ...isGzip(body) && { "content-encoding": "gzip" },
        ...tenant && { "x-scope-orgid": tenant },
        ...authorization && { authorization: authorization() },
      };
      using response = await this.#client.request(url, { method: "POST", headers, body });
      const { status } = response;
      if (status === 204) return { kind: "stored" };
      const text = await readStart(response), start = text.slice(0, MAX_REASON_LENGTH).trim();
      // A login page or a site's catch-all route responds with 200, or 400, and stores nothing.
      const isPage = /html/.test(response.headers.get("content-type") ?? "");
      const reason = `status ${status}: ${isPage ? "a web page; check the URL" : start}`;
      if (status === 413) return { kind: "too_large", reason };
      // Loki answers a heartbeat, which has no streams, with 422.
      if (!isPage && (status < 300 || (lines === 0 && status === 422))) return { kind: "stored" };
      if (
        !isPage && (status === 422 || (status === 400 && !/HTTPS|SSL|TLS/.test(text.slice(0, 60))))
      ) {
        return { kind: "refused", reason, text };
      }
      const afterMs = Math.min(
        Number(response.headers.get("retry-after")) * 1000,
        MAX_RETRY_AFTER_MS,
      );
      return { kind: "retry", reason, afterMs: afterMs || 0, isBusy: status === 429 };
    } catch (error) {
      return { kind: "retry", reason: (error as Error).message, afterMs: 0, isBusy: false };
    }
  }

  /** Also ends a request that is under way. */
  close(): Promise<void> {
    return this.#client.close();
  }
}
