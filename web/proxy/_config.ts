/** The configuration file of the command: the options of `ReverseProxy`, plus sites and listeners. */
import { dirname, resolve } from "@std/path";
import { messageOf } from "../../_internal/message_of.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { checkOptions, either, oneOf, type OptionRules } from "../../_internal/options.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { type JsonSyntaxError, parse } from "../../parser/json/mod.ts";
import type { AcmeOptions } from "../http2/internal.ts";
import { withEnclosingGuards } from "./_enclosing_guards.ts";
import { withRemovals } from "./_fields.ts";
import { LOCAL, normalHost, PROXY_RULES, ROUTE_POLICY, ROUTE_RULES } from "./_settings.ts";
import type { ProxyRoute, ReverseProxyOptions } from "./options.ts";

/** Host names that share a certificate. */
export interface Site {
  readonly hosts: readonly string[];
  /** `undefined` leaves it to the default certificate, if there is one; `false` is plain HTTP. */
  readonly certificate: TlsFiles | "acme" | false | undefined;
  readonly redirectToHttps: boolean;
}

export interface ListenConfig {
  hostname?: string;
  port?: number;
  /** The port for plain HTTP beside HTTPS. */
  httpPort?: number | false;
  /** The port in redirects to HTTPS, where another one is forwarded to `port`. */
  publicPort?: number;
}

export interface AdminConfig {
  hostname?: string;
  port: number;
  token?: string;
}

/** A checked configuration with absolute paths. `ReverseProxy` checks the inside of its options. */
export interface ProxyConfig {
  readonly proxy: ReverseProxyOptions;
  readonly sites: readonly Site[];
  readonly listen: ListenConfig;
  readonly acme?: AcmeOptions | undefined;
  readonly admin?: AdminConfig | undefined;
  /** For names that have no certificate of their own. */
  readonly defaultCertificate?: TlsFiles | undefined;
}

interface SiteEntry extends Omit<ProxyRoute, "path" | "rewrite"> {
  routes?: ProxyRoute[];
  certificate?: Site["certificate"];
  redirectToHttps?: boolean;
}

interface AcmeEntry extends Omit<AcmeOptions, "caCerts" | "onChallenge"> {
  caFile?: string;
}

interface File extends Omit<ReverseProxyOptions, "log" | "metrics" | "clock" | "resolve" | "dial"> {
  sites?: SiteEntry[];
  listen?: ListenConfig;
  acme?: AcmeEntry;
  admin?: AdminConfig;
}

function omit<Rules extends object, Name extends keyof Rules>(
  rules: Rules,
  ...names: Name[]
): Omit<Rules, Name> {
  const kept = Object.entries(rules).filter(([name]) => !names.includes(name as Name));
  return Object.fromEntries(kept) as Omit<Rules, Name>;
}

const FILE_RULES: OptionRules<File> = {
  sites: "array",
  listen: "object",
  acme: "object",
  admin: "object",
  ...omit(PROXY_RULES, "log", "metrics", "clock", "resolve", "dial"),
};
const SITE_RULES: OptionRules<SiteEntry> = {
  ...omit(ROUTE_RULES, "path", "rewrite"),
  routes: "array",
  certificate: either(oneOf("acme", false), "object"),
  redirectToHttps: "boolean",
};
const SITE_POLICY = { ...ROUTE_POLICY, required: ["host"], aliases: { root: "files" } };
const SITE_ROUTE_RULES = omit(ROUTE_RULES, "host");
const LISTEN_RULES: OptionRules<ListenConfig> = {
  hostname: "string",
  port: "port",
  httpPort: either("port", oneOf(false)),
  publicPort: "port",
};
const ACME_RULES: OptionRules<AcmeEntry> = {
  directoryUrl: "string",
  folder: "string",
  contact: "string",
  agreesToTerms: oneOf(true),
  caFile: "string",
};
const ACME_POLICY = {
  required: ["directoryUrl", "folder", "agreesToTerms"],
  aliases: { directory: "directoryUrl", email: "contact" },
};
const ADMIN_RULES: OptionRules<AdminConfig> = { hostname: "string", port: "port", token: "string" };
const HOST_ALIAS = { aliases: { host: "hostname" } };

function readBytes(path: string): Uint8Array {
  try {
    return Deno.readFileSync(path);
  } catch (cause) {
    throw new Error(`Cannot read "${path}": ${messageOf(cause)}`, { cause });
  }
}

function readText(path: string): string {
  return decodeText(readBytes(path), path);
}

/** Reads a file of JSON with comments. Relative paths in it start at its folder. */
export function readConfig(path: string): ProxyConfig {
  const text = readText(path);
  let value: unknown;
  try {
    value = parse(text, { dialect: "jsonc", duplicateKeys: "error" });
  } catch (cause) {
    // Without the excerpt, which may hold a password.
    const { reason, line, column } = cause as JsonSyntaxError;
    throw new Error(`Cannot read "${path}" at line ${line}, column ${column}: ${reason}`);
  }
  return configOf(value, dirname(resolve(path)));
}

/** @throws {TypeError | RangeError} For the first key that is unknown or invalid. */
export function configOf(value: unknown, folder: string): ProxyConfig {
  const file = checkOptions("the configuration", value as File, FILE_RULES, ROUTE_POLICY);
  const { sites: entries = [], listen = {}, acme, admin, ...proxy } = file;
  const sites = entries.map((entry, index) => siteOf(`sites[${index}]`, entry, file, folder));
  const hosts = sites.flatMap((site) => site.hosts);
  const repeated = hosts.find((host, index) => hosts.indexOf(host) < index);
  if (repeated !== undefined) throw new TypeError(`Cannot serve ${repeated}: it is listed twice`);
  const routes = [...proxy.routes ?? [], ...sites.flatMap((site) => site.routes)];
  return {
    proxy: { ...proxy, routes: routes.map((route) => withAbsoluteRoot(route, folder)) },
    sites,
    listen: checkOptions("listen", listen, LISTEN_RULES, HOST_ALIAS),
    acme: acme && acmeOf(acme, folder),
    admin: admin && adminOf(admin),
  };
}

function siteOf(
  owner: string,
  entry: SiteEntry,
  file: File,
  folder: string,
): Site & { routes: ProxyRoute[] } {
  const { certificate = file.acme && "acme", redirectToHttps = true, routes = [], ...own } =
    checkOptions(owner, entry, SITE_RULES, SITE_POLICY);
  const hosts = [own.host!].flat().map(normalHost);
  if (certificate === "acme" && file.acme === undefined) {
    throw new TypeError(`Cannot use ${owner}: its certificate needs "acme" at the top level`);
  }
  const given = routes.map((route, index) => {
    const checked = checkOptions(
      `${owner}.routes[${index}]`,
      route as Omit<ProxyRoute, "host">,
      SITE_ROUTE_RULES,
      ROUTE_POLICY,
    );
    // As at the top level, `null` turns the inherited health check off.
    const unchecked = route.healthCheck === null && { healthCheck: route.healthCheck };
    return { ...checked, ...unchecked };
  });
  // The guard of an enclosing route comes before the site's.
  const inner = withEnclosingGuards(given).map((route) => routeInSite(own, route, file));
  const rootIndex = routes.findIndex(({ path = "/" }) => path === "/");
  const action = LOCAL.find((name) => own[name] !== undefined);
  if (action !== undefined && rootIndex >= 0) {
    throw new TypeError(
      `Cannot use ${owner}: both its "${action}" and its routes[${rootIndex}] serve "/"; ` +
        `remove the site's "${action}", or give the route another path`,
    );
  }
  if (rootIndex < 0) {
    // The rest of a site never falls to the routes of another, which lack its guards.
    const hasAction = isLocal(own) || (own.upstreams ?? file.upstreams) !== undefined;
    if (!hasAction && routes.length === 0) {
      throw new TypeError(
        `Cannot use ${owner}: it has nothing to serve; give it "upstreams" or "files"`,
      );
    }
    const rest = hasAction ? own : { ...own, respond: { status: 404, text: "Not Found" } };
    inner.push(isLocal(rest) ? omit(rest, "upstreams") : rest);
  }
  return {
    hosts,
    certificate: typeof certificate === "object"
      ? filesOf(`${owner}.certificate`, certificate, folder)
      : certificate,
    redirectToHttps,
    routes: inner,
  };
}

function isLocal(route: ProxyRoute): boolean {
  return LOCAL.some((name) => route[name] !== undefined);
}

/** A route inherits from its site as both do from the top level. */
function routeInSite(site: ProxyRoute, route: ProxyRoute, top: File): ProxyRoute {
  const changes = (name: "requestHeaders" | "responseHeaders") =>
    withRemovals(site[name] ?? top[name], route[name]);
  return {
    ...omit(site, ...LOCAL, ...isLocal(route) ? ["upstreams" as const] : []),
    ...route,
    requestHeaders: changes("requestHeaders"),
    responseHeaders: changes("responseHeaders"),
  };
}

function withAbsoluteRoot(route: ProxyRoute, folder: string): ProxyRoute {
  const files = typeof route?.files === "string" ? { root: route.files } : route?.files;
  // An empty root stays, to be refused.
  if (typeof files?.root !== "string" || files.root === "") return route;
  return { ...route, files: { ...files, root: resolve(folder, files.root) } };
}

function filesOf(owner: string, files: TlsFiles, folder: string): TlsFiles {
  const { certFile, keyFile } = checkOptions(owner, files, {
    certFile: "string",
    keyFile: "string",
  }, {
    required: ["certFile", "keyFile"],
    aliases: { cert: "certFile", key: "keyFile" },
  });
  return { certFile: resolve(folder, `${certFile}`), keyFile: resolve(folder, `${keyFile}`) };
}

function acmeOf(entry: AcmeEntry, folder: string): AcmeOptions {
  const { caFile, ...options } = checkOptions("acme", entry, ACME_RULES, ACME_POLICY);
  if (!/^https?:\/\/./.test(options.directoryUrl!) || !URL.canParse(options.directoryUrl!)) {
    throw new TypeError('Cannot use acme: "directoryUrl" must be an https:// URL');
  }
  return {
    ...options,
    folder: resolve(folder, options.folder),
    ...caFile !== undefined && { caCerts: [readText(resolve(folder, caFile))] },
  };
}

function adminOf(entry: AdminConfig): AdminConfig {
  const policy = { ...HOST_ALIAS, required: ["port"], guards: ["token"] };
  const admin = checkOptions("admin", entry, ADMIN_RULES, policy);
  if (admin.token === "") throw new TypeError('Cannot use admin: "token" is empty');
  if (admin.token === undefined && !isLoopback(admin.hostname ?? "127.0.0.1")) {
    throw new TypeError(`Cannot use admin: on ${admin.hostname} it needs a "token"`);
  }
  return admin;
}
