import { onlyVersionRule, PROMETHEUS_VERSION } from "../../../servers/common/versions.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

export const PROMETHEUS = {
  name: "prometheus",
  title: "Prometheus",
  description: "A time-series database with PromQL, which holds the stack's own metrics.",
  page: {
    path: "/prometheus",
    group: "Monitoring",
    title: "Prometheus",
    icon: "M4 4v16h16M7 15l4-5 3 3 6-7",
  },
  memoryShare: 1,
  ports: [{ default: 9_090 }],
  settings: {
    version: {
      rule: onlyVersionRule(PROMETHEUS_VERSION),
      flag: {
        value: "version",
        help: `Insist on a version of Prometheus; there is only ${PROMETHEUS_VERSION}.`,
      },
    },
    config: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Scrape and evaluate rules as this prometheus.yml says." },
    },
    alertmanager: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Notify people of alerts as this alertmanager.yml says." },
    },
    mounts: {
      rule: "object",
      isPath: true,
      flag: {
        name: "mount",
        value: "inner=path",
        collects: "map",
        help: "Read this path where the files name that of a container.",
      },
    },
    addresses: {
      rule: "object",
      flag: {
        name: "address",
        value: "host:port=host:port",
        collects: "map",
        help: "Dial the second address where the files name the first.",
      },
    },
    routePrefix: { rule: "string" },
    disabledApis: { rule: "strings" },
    retentionDays: { rule: "positive" },
    retentionBytes: { rule: "positive" },
    scrapeStack: { rule: "boolean" },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "prometheusService",
  thread: "at start",
  endpoints({ address, curl }) {
    const url = `http://${address}`;
    const command = `${curl} ${url}/api/v1/query -d query=up`;
    return [{ label: "Prometheus", url, command, hint: "Grafana, any client" }];
  },
  // The folder does not say which retention it is used with.
  backup: {
    entries:
      /^(?:wal|[0-9A-Z]{26}|packed|5m|1h|damaged|lost|dashboards|(?:groundwork|silences|notifications)\.json(?:\.damaged)?)$/,
    settings: { retentionDays: Infinity, scrapeStack: false },
  },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address, settings: { config, alertmanager } }) {
      const url = `http://${address}`;
      const isNotifier = alertmanager !== undefined && config === undefined;
      return { url, env: { PROMETHEUS_URL: url, ...isNotifier && { ALERTMANAGER_URL: url } } };
    },
  },
} as const satisfies ServiceDefinition;
