import type { ServiceDefinition } from "../../stack/definition.ts";

export const ELASTICSEARCH = {
  name: "elasticsearch",
  id: "search",
  title: "Elasticsearch",
  description: "Full-text search for Elasticsearch's clients, and a page that searches the manual.",
  page: {
    path: "/search",
    title: "Elasticsearch",
    icon: "M11 18a7 7 0 1 0 0-14 7 7 0 0 0 0 14zM16 16l5 5",
  },
  ports: [{ default: 9_200, oldName: "search" }],
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "searchService",
  thread: "at first use",
  endpoints({ address, curl }) {
    const url = `http://${address}`;
    return [{
      label: "Elasticsearch",
      url,
      command: `${curl} ${url}/_cat/indices`,
      hint: "any client",
    }];
  },
  backup: {},
  testing: {
    thread: () => new URL("./testing_thread.ts", import.meta.url),
    describe({ address }) {
      const url = `http://${address}`;
      return { url, env: { ELASTICSEARCH_URL: url } };
    },
  },
} as const satisfies ServiceDefinition;
