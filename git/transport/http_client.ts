/**
 * `fetch()` by the settings `http.ssl*` and `http.proxy`.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { isDeno } from "../../_internal/runtime.ts";
import { type ByteString, decodeText } from "../_bytes.ts";
import { isDirectory, listDirectory, nativePath } from "../_files.ts";
import { Config, expandHome, parseBool } from "../config.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import { sendStreamed, type StreamedBody } from "./http_upload.ts";

/** Sends requests; redirects are left to the caller. */
export interface HttpClient {
  fetch(url: URL, init: RequestInit, streamed?: StreamedBody): Promise<Response>;
  close(): void;
}

/** Deno's own client always verifies the server; that of `node:https` can be told not to. */
async function fetchUnverified(
  url: URL,
  init: RequestInit,
  identity: { cert?: string; key?: string },
): Promise<Response> {
  const [https, { Readable }] = await importOutsideContext(() =>
    Promise.all([import("node:https"), import("node:stream")])
  );
  const { method, headers, body, signal } = new Request(url, init);
  return await new Promise((resolve, reject) => {
    const options = {
      ...identity,
      method,
      signal,
      headers: Object.fromEntries(headers),
      agent: false,
      rejectUnauthorized: false,
    };
    const request = https.request(url, options, (response) => {
      const status = response.statusCode!;
      const content = [204, 205, 304].includes(status)
        ? null
        : ReadableStream.from<Uint8Array>(response);
      resolve(
        new Response(content, { status, headers: response.headers as Record<string, string> }),
      );
    }).on("error", reject);
    Readable.from(body ?? []).on("error", reject).pipe(request);
  });
}

const UNSET = /^(?:false|)$/i;
/** The settings `http.*` that are not implemented, with the values that change nothing. */
const UNREAD: Readonly<Record<string, RegExp>> = {
  cookieFile: UNSET,
  curloptResolve: UNSET,
  pinnedPubkey: UNSET,
  proxySSLCAInfo: UNSET,
  proxySSLCert: UNSET,
  proxySSLKey: UNSET,
  sslCipherList: UNSET,
  // The runtimes speak nothing older than TLS 1.2.
  sslVersion: /^(?:tlsv1(?:\.[012])?|)$/i,
};

/** The client for an address. The variables `GIT_SSL_*` win over the settings. */
export function httpClient(
  url: URL,
  config: Config = new Config(),
  environment?: Environment,
): HttpClient {
  const setting = (key: string) => httpSettings(config, url, key).at(-1);
  for (const [key, harmless] of Object.entries(UNREAD)) {
    if (harmless.test(setting(key.toLowerCase()) ?? "")) continue;
    throw new GitError("refused", `http.${key} is not supported by this Git; unset it`);
  }

  const path = (name: string) =>
    expandHome(
      environment?.get(`GIT_SSL_${name}`) ?? setting(`ssl${name.toLowerCase()}`) ?? "",
      environment?.get("HOME"),
    );
  const read = (file: ByteString) => Deno.readTextFileSync(nativePath(file));
  const identity = path("CERT")
    ? { cert: read(path("CERT")), key: read(path("KEY") || path("CERT")) }
    : {};
  const verifies = environment?.get("GIT_SSL_NO_VERIFY") === undefined &&
    parseBool(setting("sslverify")) !== false;
  const caCerts = [
    path("CAINFO"),
    ...(path("CAPATH") ? listDirectory(path("CAPATH")) : []).map(({ name }) =>
      `${path("CAPATH")}/${name}`
    ),
  ].filter((file) => file !== "" && !isDirectory(file)).map(read);
  const proxy = decodeText(setting("proxy") ?? "");
  if (proxy && !verifies) {
    throw new GitError(
      "usage",
      "http.sslVerify=false does not work with http.proxy; set http.sslCAInfo instead",
    );
  }
  const client = caCerts.length > 0 || proxy || identity.cert
    ? Deno.createHttpClient({
      caCerts,
      ...identity,
      ...(proxy && { proxy: { url: proxy.includes("://") ? proxy : `http://${proxy}` } }),
    })
    : undefined;
  return {
    fetch(to, init, streamed) {
      const isUnverified = !verifies && to.protocol === "https:";
      const send = (more: RequestInit) =>
        isUnverified
          ? fetchUnverified(to, { ...init, ...more }, identity)
          : fetch(to, { ...init, redirect: "manual", ...more, ...(client && { client }) });
      // Outside Deno, a client is one of `node:https`.
      const isNative = !isUnverified && (isDeno() || client === undefined);
      return streamed ? sendStreamed(send, init.headers, streamed, isNative) : send({});
    },
    close: () => client?.close(),
  };
}

/** The values of `http.<key>` that hold for an address: general ones, then those for its prefix. */
export function httpSettings(config: Config, url: URL, key: string): ByteString[] {
  const found: { value: ByteString; weight: number }[] = [];
  for (const entry of config.entries) {
    if (entry.value === undefined || !entry.key.startsWith("http.")) continue;
    if (entry.key === `http.${key}`) found.push({ value: entry.value, weight: 0 });
    else if (entry.key.endsWith(`.${key}`)) {
      const pattern = decodeText(entry.key.slice(5, -key.length - 1));
      let other: URL;
      try {
        other = new URL(pattern);
      } catch {
        continue;
      }
      if (other.protocol !== url.protocol || other.port !== url.port) continue;
      if (other.username !== "" && other.username !== url.username) continue;
      const host = other.hostname.split("."), own = url.hostname.split(".");
      if (host.length !== own.length || !host.every((part, i) => part === "*" || part === own[i])) {
        continue;
      }
      const path = other.pathname.replace(/\/+$/, "");
      if (url.pathname !== path && !url.pathname.startsWith(`${path}/`)) continue;
      found.push({ value: entry.value, weight: 1 + path.length });
    }
  }
  return found.sort((a, b) => a.weight - b.weight).map(({ value }) => value);
}
