/** `nc`, `curl` and `wget`, as far as health checks and waiting loops use them. */
import { Buffer } from "node:buffer";
import { request } from "node:http";
import type { Socket } from "node:net";
import { posix } from "node:path";
import { anySignal } from "../../../_internal/any_signal.ts";
import { dialSocket, type DialTls, startTls } from "../../../_internal/net/dial.ts";
import { sleep, timeoutSignal } from "../../../_internal/time.ts";
import { Collector, type Output } from "../_io.ts";
import { readOptions } from "../_options.ts";
import { connect, openInput, type Process, type Program } from "../_process.ts";
import { encode } from "../_text.ts";
import { readClientTls } from "../_tls.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import type { Endpoint } from "../guest.ts";

const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };
const FIRST_ERROR_STATUS = 400;
/** The statuses after which `curl --retry` tries again. */
const TRANSIENT_STATUSES = [408, 429, 500, 502, 503, 504];
const CURL_EXIT = { badUrl: 3, noConnection: 7, httpError: 22 } as const;
const WGET_EXIT = { noConnection: 4, httpError: 8 } as const;

export const nc: Program = async (process) => {
  const options = readOptions("nc", process);
  const [host, port] = options.operands;
  if (!/^\d+$/.test(port ?? "")) throw new Failure("usage: nc -z HOST PORT");
  using socket = await connect(process.guest.resolve(host, Number(port)), process.signal);
  if (socket && !options.has("zero") && await process.stdin.read()) {
    throw new Unsupported("sending data with nc");
  }
  const outcome = socket ? "open" : ": Connection refused";
  if (options.has("verbose")) await process.stderr.write(`${host} ${port} ${outcome}\n`);
  return socket ? 0 : 1;
};

interface Exchange {
  readonly url: string | undefined;
  readonly method: string;
  /** Lines such as `Accept: text/plain`. */
  readonly headers: readonly string[];
  /** `user:password` */
  readonly login?: string | undefined;
  readonly body?: Uint8Array | undefined;
  readonly timeoutSeconds: string | undefined;
  /** For a URL with `https`. */
  readonly tls: DialTls;
}

interface Reply {
  readonly status: number;
  readonly head: string;
  readonly body: Uint8Array;
}

/** Returns nothing if there is no connection, or the handshake fails. */
async function secure(
  { hostname, port }: Endpoint,
  tls: DialTls & { serverName: string },
  signal: AbortSignal,
): Promise<Socket | undefined> {
  try {
    return await startTls(await dialSocket({ hostname, port }, { signal }), tls, { signal });
  } catch {
    return undefined;
  }
}

/** Sends one request, and follows no redirect. Returns nothing if there is no response. */
async function exchange(process: Process, given: Exchange): Promise<Reply | undefined> {
  const { url: written = "", method, body } = given;
  const text = written.includes("://") ? written : `http://${written}`;
  if (!URL.canParse(text)) throw new Failure(`bad URL: ${written}`, CURL_EXIT.badUrl);
  const url = new URL(text);
  const defaultPort = DEFAULT_PORTS[url.protocol];
  if (defaultPort === undefined) throw new Unsupported(`${process.name} ${url.protocol}//`);
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const endpoint = process.guest.resolve(host, Number(url.port || defaultPort));
  if (endpoint === undefined) return undefined;

  // A server without a password refuses names that it does not know, such as its service's.
  const authority = url.port === "" ? "localhost" : `localhost:${url.port}`;
  const headers: Record<string, string> = { host: authority, accept: "*/*" };
  const login = given.login ??
    (url.username && decodeURIComponent(`${url.username}:${url.password}`));
  if (login) headers.authorization = `Basic ${Buffer.from(login).toString("base64")}`;
  if (body) headers["content-length"] = String(body.length);
  for (const line of given.headers) {
    const [name = "", ...value] = line.split(":");
    headers[name.toLowerCase()] = value.join(":").trim();
  }

  using expiry = timeoutSignal(Number(given.timeoutSeconds) * 1000 || Infinity);
  using either = anySignal([process.signal, expiry.signal]);
  const { hostname, port } = endpoint;
  const target = { hostname, port, method, headers, path: url.pathname + url.search };
  const { signal } = either;
  const secured = url.protocol === "https:" &&
    await secure(endpoint, { ...given.tls, serverName: host }, signal);
  process.signal.throwIfAborted();
  if (secured === undefined) return undefined;

  const link = secured ? { createConnection: () => secured } : { agent: false };
  const reply = await new Promise<Reply>((resolve, reject) => {
    request({ ...target, ...link, signal }, (response) => {
      const { statusCode: status = 0, statusMessage, rawHeaders } = response;
      const fields = rawHeaders.map((text, at) => at % 2 === 0 ? `${text}: ` : `${text}\r\n`);
      const head = `HTTP/1.1 ${status} ${statusMessage}\r\n${fields.join("")}\r\n`;
      collect(response).then((body) => resolve({ status, head, body }), reject);
    }).on("error", reject).end(body);
  }).catch(() => undefined);
  if (secured) secured.destroy();
  process.signal.throwIfAborted();
  return reply;
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all = new Collector();
  for await (const chunk of chunks) all.add(chunk);
  return all.bytes();
}

function outputOf({ files, stdout }: Process, path = "-"): Output {
  return path === "-" || path === "/dev/stdout" ? stdout : files.open(path);
}

/** Sends a request, and repeats it as the options of `curl` say. */
async function exchangeWithRetries(process: Process, given: Exchange): Promise<Reply | undefined> {
  const options = readOptions("curl", process);
  const retriesAll = options.has("retry-all-errors");
  const delayMs = (Number(options.get("retry-delay")) || 1) * 1_000;
  for (let left = Number(options.get("retry")) || 0;; left--) {
    const reply = await exchange(process, given);
    const mayPass = reply === undefined
      ? retriesAll || options.has("retry-connrefused")
      : TRANSIENT_STATUSES.includes(reply.status) ||
        retriesAll && options.has("fail") && reply.status >= FIRST_ERROR_STATUS;
    if (!mayPass || left <= 0) return reply;

    await sleep(delayMs, { signal: process.signal });
    process.signal.throwIfAborted();
  }
}

export const curl: Program = async (process) => {
  const options = readOptions("curl", process);
  const [url, another] = options.operands;
  if (url === undefined) throw new Failure("no URL specified", EXIT_CODE.usage);
  if (another !== undefined) throw new Unsupported("curl with several URLs");
  const data = options.get("data-binary") ?? (options.all("data").join("&") || undefined);
  let body: Uint8Array | undefined;
  if (data !== undefined) {
    body = data[0] === "@" ? await openInput(process, data.slice(1)).readAll() : encode(data);
  }

  const upload = options.get("upload-file");
  const method = upload ? "PUT" : body ? "POST" : "GET";
  const type = body ? ["content-type: application/x-www-form-urlencoded"] : [];
  if (upload) body = await openInput(process, upload).readAll();

  const reply = await exchangeWithRetries(process, {
    url: upload && url.endsWith("/") ? url + encodeURIComponent(posix.basename(upload)) : url,
    method: options.get("request") ?? (options.has("head") ? "HEAD" : method),
    headers: [...type, ...options.all("header")],
    login: options.get("user"),
    body,
    timeoutSeconds: options.get("max-time"),
    tls: {
      ...await readClientTls(process, {
        authority: options.get("cacert"),
        certificate: options.get("cert"),
        key: options.get("key"),
      }),
      verify: options.has("insecure") ? "none" : "full",
    },
  });
  if (reply && options.has("verbose")) {
    await process.stderr.write(reply.head.replace(/.*\r\n/g, "< $&"));
  }
  const isRefused = reply && options.has("fail") && reply.status >= FIRST_ERROR_STATUS;
  if (reply && !isRefused) {
    const output = outputOf(process, options.get("output"));
    if (options.has("head") || options.has("include")) await output.write(reply.head);
    await output.write(reply.body);
  }
  const report = options.get("write-out")?.replaceAll("\\n", "\n") ?? "";
  await process.stdout.write(
    report.replace(/%\{(?:http|response)_code\}/g, String(reply?.status ?? "000")),
  );
  if (reply && !isRefused) return 0;

  const [code, problem] = reply
    ? [CURL_EXIT.httpError, `The requested URL returned error: ${reply.status}`]
    : [CURL_EXIT.noConnection, `Failed to connect to ${url}`];
  if (options.has("silent") && !options.has("show-error")) return code;
  throw new Failure(`(${code}) ${problem}`, code);
};

export const wget: Program = async (process) => {
  const options = readOptions("wget", process);
  const [url] = options.operands;
  const headers = options.all("header");
  const reply = await exchange(process, {
    url,
    method: "GET",
    headers,
    timeoutSeconds: options.get("timeout"),
    tls: {
      ...await readClientTls(process, { authority: options.get("ca-certificate") }),
      verify: options.has("no-check-certificate") ? "none" : "full",
    },
  });
  if (reply && options.has("server-response")) await process.stderr.write(reply.head);

  if (reply && reply.status < FIRST_ERROR_STATUS) {
    // Without -O, the download would only fill the container.
    const path = options.has("spider") ? undefined : options.get("output-document");
    return await outputOf(process, path ?? "/dev/null").write(reply.body);
  }
  const code = reply ? WGET_EXIT.httpError : WGET_EXIT.noConnection;
  if (options.has("quiet")) return code;
  throw new Failure(
    reply ? `server returned error: ${reply.status}` : `cannot connect to ${url}`,
    code,
  );
};
