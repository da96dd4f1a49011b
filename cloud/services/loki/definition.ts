import { LOKI_VERSION, onlyVersionRule } from "../../../servers/common/versions.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

export const LOKI = {
  name: "loki",
  id: "logs",
  title: "Loki",
  description: "Search and tail over the logs of the stack and of your servers.",
  page: {
    path: "/logs",
    group: "Monitoring",
    title: "Loki",
    icon: "M4 6h2M9 6h11M4 12h2M9 12h8M4 18h2M9 18h10",
  },
  ports: [{ default: 9_000 }],
  settings: {
    version: {
      rule: onlyVersionRule(LOKI_VERSION),
      flag: {
        value: "version",
        help: `Insist on a version of Loki; there is only ${LOKI_VERSION}.`,
      },
    },
    config: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Take the limits and the retention of Loki's file." },
    },
    alerts: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Evaluate the alert rules of this file." },
    },
    alertmanager: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Notify people of alerts as this alertmanager.yml says." },
    },
    alertmanagerUrls: { rule: "strings" },
    retentionDays: { rule: "positive" },
    retentionBytes: { rule: "positive" },
    shipStack: { rule: "boolean" },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "logsService",
  thread: "at start",
  endpoints({ address, curl }) {
    const url = `http://${address}`;
    const command = `${curl} '${url}/logs/v1/search?format=text'`;
    return [{ label: "Logs", url, command, hint: "agents, Grafana, Loki's clients" }];
  },
  backup: {
    entries: /^(?:FORMAT|lost|\d{8,}\.(?:seg|wal)|(?:silences|notifications)\.json(?:\.damaged)?)$/,
    settings: { shipStack: false },
  },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address }) {
      const url = `http://${address}`;
      return { url, env: { GROUNDWORK_LOGS_URL: url, LOKI_URL: url } };
    },
  },
} as const satisfies ServiceDefinition;
