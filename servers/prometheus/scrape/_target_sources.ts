/** The sources of targets that are asked over the network: DNS, HTTP and Docker. */
import dns from "node:dns/promises";
import type { Settings } from "../../common/yaml/settings.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { Endpoint, ENDPOINT_KEYS, readUrl } from "../../series/http/internal.ts";
import { type LabelList, setLabel, toLabelList } from "../../series/internal.ts";
import { linesOf } from "./_response.ts";

/** A source that keeps its key over a reload keeps its targets until it has answered. */
export interface TargetSource {
  readonly key: string;
  readonly intervalMs: number;
  fetch(signal: AbortSignal): Promise<LabelList[]>;
}

/** Parses the JSON of a file of targets. */
type ParseTargets = (name: string, text: string) => LabelList[];
type Labels = Record<string, string>;

const MAX_BODY_BYTES = 32 * 2 ** 20;

function prefixed(prefix: string, values: object | null | undefined): Labels {
  const entries = Object.entries(values ?? {}).filter(([, it]) => (it ?? "") !== "");
  return Object.fromEntries(
    entries.map(([key, it]) => [prefix + key.replace(/\W/g, "_"), `${it}`]),
  );
}

function getText(endpoint: Endpoint, url: URL, timeoutMs: number, signal: AbortSignal) {
  return endpoint.exchange(url, { headers: {}, timeoutMs, signal }, async (response) => {
    if (response.status !== 200) throw new Error(`${url.origin} responded with ${response.status}`);
    return (await Array.fromAsync(linesOf(response, MAX_BODY_BYTES))).flat().join("\n");
  });
}

function readDns(settings: Settings): TargetSource[] {
  const type = settings.choice("type", ["SRV", "A", "AAAA"]), port = settings.count("port");
  const intervalMs = settings.durationMs("refresh_interval") || 30_000;
  if (type !== "SRV" && port === 0) settings.fail("port", `records of the type ${type} need one`);
  return settings.texts("names").map((name) => {
    const targetOf = (it: string | { name: string; port: number }) => {
      const srv = typeof it === "string" ? undefined : { target: `${it.name}.`, port: it.port };
      const __address__ = typeof it === "string" ? authorityOf(it, port) : `${it.name}:${it.port}`;
      const record = prefixed("__meta_dns_srv_record_", srv);
      return toLabelList({ __address__, __meta_dns_name: name, ...record });
    };
    const fetch = () =>
      dns.resolve(name, type).then((records) => (records as string[]).map(targetOf))
        .catch((error) => /^(?:ENOTFOUND|ENODATA)$/.test(error.code) ? [] : Promise.reject(error));
    return { key: `${type} ${name} ${port}`, intervalMs, fetch };
  });
}

function readHttp(settings: Settings, parse: ParseTargets): TargetSource {
  const url = readUrl(settings, "url")(), endpoint = new Endpoint(settings);
  const intervalMs = settings.durationMs("refresh_interval") || 60_000;
  const fetch = async (signal: AbortSignal) =>
    parse(url.origin, await getText(endpoint, url, intervalMs, signal))
      .map((labels) => setLabel(labels, "__meta_url", url.origin + url.pathname + url.search));
  return { key: url.href, intervalMs, fetch };
}

/** The parts of Docker's API that targets are made of. */
type Network = Labels & { Labels: Labels | null };
interface Container extends Record<"Id" | "Image" | "ImageID", string> {
  Names: string[] | null;
  Labels: Labels | null;
  Ports: { IP?: string; PrivatePort: number; PublicPort?: number; Type: string }[] | null;
  HostConfig: { NetworkMode: string };
  NetworkSettings: { Networks: Record<string, Labels> | null };
}

function networkLabels(ip: string, network: Partial<Network> = {}): Labels {
  const { Id: id, Name: name, Scope: scope, Internal: internal, Ingress: ingress } = network;
  const own = { ip, id, name, scope, internal, ingress, ...prefixed("label_", network.Labels) };
  return prefixed("__meta_docker_network_", own);
}

function readDocker(settings: Settings): TargetSource {
  const host = settings.text("host"), [, socketPath] = /^unix:\/\/(.+)/.exec(host) ?? [];
  const base = URL.parse(socketPath ? "http://docker" : host.replace(/^tcp:/, "http:"));
  if (!base?.protocol.startsWith("http")) settings.fail("host", "expected a unix, tcp or HTTP URL");
  const endpoint = new Endpoint(settings, socketPath), port = settings.count("port", 80);
  const intervalMs = settings.durationMs("refresh_interval") || 60_000;
  const hostAddress = settings.text("host_networking_host", "localhost");
  const maxNetworks = settings.flag("match_first_network", true) ? 1 : Infinity;
  const pairs = settings.children("filters", ["name", "values"]).map((
    it,
  ) => [it.text("name"), it.texts("values")]);
  const filters = encodeURIComponent(JSON.stringify(Object.fromEntries(pairs)));
  const targetsOf = (one: Container, all: Container[], networks: Network[]) => {
    const mode = one.HostConfig.NetworkMode, tcp = one.Ports?.filter((it) => it.Type === "tcp");
    const { Networks } = (all.find(({ Id }) => mode === `container:${Id}`) ?? one).NetworkSettings;
    const own = { id: one.Id, image: one.Image, image_id: one.ImageID, name: one.Names?.[0] };
    const labels = { ...own, network_mode: mode, ...prefixed("label_", one.Labels) };
    return Object.keys(Networks ?? {}).sort().slice(0, maxNetworks).flatMap((name) => {
      const { IPAddress, GlobalIPv6Address, NetworkID } = Networks![name]!;
      const ip = IPAddress || GlobalIPv6Address || "";
      return (tcp?.length ? tcp : [undefined]).map((it) => ({
        ...prefixed("__meta_docker_container_", labels),
        ...networkLabels(ip, networks.find(({ Id }) => Id === NetworkID)),
        ...prefixed("__meta_docker_port_", { private: it?.PrivatePort, public: it?.PublicPort }),
        ...prefixed("__meta_docker_port_", { public_ip: it?.IP }),
        __address__: !it && mode === "host"
          ? hostAddress
          : authorityOf(ip, it?.PrivatePort ?? port),
      }));
    });
  };
  const fetch = async (signal: AbortSignal) => {
    const get = (path: string) => getText(endpoint, new URL(path, base!), intervalMs, signal);
    const all: Container[] = JSON.parse(await get(`containers/json?filters=${filters}`));
    const networks: Network[] = JSON.parse(await get("networks"));
    return all.flatMap((one) => targetsOf(one, all, networks)).map(toLabelList);
  };
  return { key: [host, filters, port].join(" "), intervalMs, fetch };
}

export function readSources(settings: Settings, parse: ParseTargets): TargetSource[] {
  const common = ["refresh_interval", ...ENDPOINT_KEYS];
  const docker = [
    "host",
    "port",
    "host_networking_host",
    "match_first_network",
    "filters",
    ...common,
  ];
  return [
    ...settings.children("dns_sd_configs", ["names", "type", "port", "refresh_interval"]).flatMap(
      readDns,
    ),
    ...settings.children("http_sd_configs", ["url", ...common]).map((it) => readHttp(it, parse)),
    ...settings.children("docker_sd_configs", docker).map(readDocker),
  ];
}
