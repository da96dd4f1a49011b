/** Loki's image. */
import { LOKI_VERSION } from "../../../servers/common/versions.ts";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";
import { type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { readYamlSettings } from "../../image_settings/yaml_settings.ts";
import { refusedPartOf } from "./_harmless.ts";

const GRPC_PORT = 9_095;
const DEFAULT_PORT = "3100";
const DEFAULT_CONFIG = "/etc/loki/local-config.yaml";
const CONFIG_FLAG = /^--?config\.file$/;
const PORT_FLAG = /^--?server\.http-listen-port$/;
/** The limits and the retention take effect only from the file. */
const FIXED_FLAGS: readonly FixedSetting[] = [
  { names: /^--?target$/, value: /\b(?:all|read|write|backend)\b/ },
  { names: /^--?validation\.reject-old-samples$/, value: /^false$/ },
  { names: /^--?(?:validation|limits)\./, value: /^true$/ },
  {
    names:
      /^--?(?:querier\.(?:max-query-(?!parallelism)|query-timeout)|distributor\.max-line-size)/,
  },
  { names: /^--?(?:store\.(?:retention|max-query-length)$|server\.(?:path-prefix|http-tls-))/ },
];

/** Returns the path of the configuration in the container, if it is mounted. */
function configFile(container: Container): string | undefined {
  const target = container.resolve(container.flag(CONFIG_FLAG) ?? DEFAULT_CONFIG);
  if (container.mounted(target) !== undefined) return target;
  return target === DEFAULT_CONFIG ? undefined : container.fail(`nothing is mounted at ${target}`);
}

function readConfig(container: Container): [path: string, value: string][] {
  const file = configFile(container);
  return file === undefined ? [] : readYamlSettings(container, file);
}

function read(container: Container): Reading {
  container.runsAs(LOKI_VERSION);
  const settings = readConfig(container);
  const config = new Map(settings);
  for (const [flag, value = "true"] of readFlags(container.args)) {
    if (/^--?auth\.enabled$/.test(flag)) config.set("auth_enabled", value);
    else if (!CONFIG_FLAG.test(flag) && !PORT_FLAG.test(flag)) {
      reportUnread(container, FIXED_FLAGS, [flag, value]);
    }
  }
  // The server names the harmless keys in its log.
  const refused = settings.map((setting) => refusedPartOf(...setting)).find(Boolean);
  if (refused !== undefined) container.refuse(refused);

  // All tenants would see each other's lines. Loki has them unless a file turns them off, as the image's does.
  const file = configFile(container);
  if ((config.get("auth_enabled") ?? `${file !== undefined}`) === "true") {
    container.fail(
      "tenants are not supported; set auth_enabled: false, or run this service with Docker",
    );
  }

  const rules = config.get("ruler.storage.local.directory") ??
    config.get("common.storage.filesystem.rules_directory");
  if (rules !== undefined && container.mounts.namesIn(rules).length > 0) {
    container.refuse(`the ruler, with the rules in ${rules},`);
  }

  const members = settings.filter(([path]) => path === "memberlist.join_members");
  return {
    port: Number(
      container.flag(PORT_FLAG) ?? config.get("server.http_listen_port") ?? DEFAULT_PORT,
    ),
    idlePorts: { [config.get("server.grpc_listen_port") ?? GRPC_PORT]: "Loki's gRPC API" },
    peers: members.map(([, address]) => address.replace(/^\w+\+|:\d+$/g, "")),
    settings: { config: file && container.mounted(file), shipStack: false },
  };
}

/** Its configuration names several folders. The others count if only one of them is mounted. */
function dataPaths(container: Container): string[] {
  const named = readConfig(container)
    .filter(([key, path]) =>
      /(?:path_prefix|directory)$/.test(key) && !key.includes("rule") && path.startsWith("/")
    );
  const paths = [...named.map(([, path]) => path), "/loki"];
  const below = container.mounts.folders()
    .filter((folder) => paths.some((path) => folder.startsWith(`${path}/`)));
  return [...paths, ...below, "/tmp/loki"];
}

export const IMAGES: readonly Image[] = [{
  names: /^grafana\/loki$/,
  describe: () => ({ ports: [3_100] }),
  programs: /^loki$/,
  dataPaths,
  variables: /^$/,
  read,
}];
