import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import { SEARCH_VERSION_RULE } from "../../../servers/common/versions.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

/** The settings of Elasticsearch, in a stack and in tests. A stack creates the contents at its first start. */
export interface ElasticsearchSettings {
  /** The password, with any user name. A stack's own password overrides it. */
  password?: string;
  /** The version of Elasticsearch, such as `8` or `"7.17.9"`, or of OpenSearch, `2` or `3`. By default it has the features of both. */
  version?: string | number;
  /** Index, component and legacy templates by name: the body of the request for each, or a JSON file with it. */
  templates?: Readonly<Record<string, object | string | URL>>;
  /** Indexes by name: the body of the request for each, or a JSON file with it. */
  indexes?: Readonly<Record<string, object | string | URL>>;
  /**
   * Documents by index: an array, or a file with an array, with a document on each line, or in the format of
   * the bulk API. A document's `_id` is its id.
   */
  documents?: Readonly<Record<string, readonly object[] | string | URL>>;
  /** Settings of the cluster, such as `action.auto_create_index`, that are set at each start. */
  clusterSettings?: Readonly<Record<string, string | number | boolean>>;
  /** Lets web pages in: the settings after `http.cors.`, such as `allow-origin`. By default they are refused. */
  cors?: Readonly<Record<string, string | number | boolean>>;
}

/** The settings that only images and stacks give Elasticsearch. */
export interface ElasticsearchTlsSettings {
  /** A certificate, with which its port speaks HTTPS beside HTTP. */
  tls?: ServerTls;
  /** Whether it then speaks only HTTPS. */
  requiresTls?: boolean;
}

/** Returns a setting whose flag takes `name=file`, or `name={…}` with the JSON itself. */
function contents(name: string, help: string) {
  const parse = (text: string): unknown => /^\s*[[{]/.test(text) ? JSON.parse(text) : text;
  const flag = { name, value: "name=file", collects: "map", parse, help } as const;
  return { rule: "object", isPath: true, flag } as const;
}

function urlOf(
  address: string,
  { password, requiresTls }: ElasticsearchSettings & ElasticsearchTlsSettings,
): string {
  const login = password ? `elastic:${encodeURIComponent(password)}@` : "";
  return `${requiresTls ? "https" : "http"}://${login}${address}`;
}

export const ELASTICSEARCH = {
  name: "elasticsearch",
  id: "search",
  title: "Elasticsearch",
  description: "Full-text search for Elasticsearch's clients, and a page that searches the manual.",
  page: {
    path: "/search",
    group: "Databases",
    title: "Elasticsearch",
    icon: "M11 18a7 7 0 1 0 0-14 7 7 0 0 0 0 14zM16 16l5 5",
  },
  ports: [{ default: 9_200 }],
  settings: {
    password: { rule: "secret", flag: { value: "text", help: "Require this password." } },
    version: {
      rule: SEARCH_VERSION_RULE,
      flag: {
        value: "version",
        help: "Answer as Elasticsearch 7, 8 or 9, or as OpenSearch 2 or 3.",
      },
    },
    templates: contents("template", "Create a template from a JSON file."),
    indexes: contents("index", "Create an index from a JSON file."),
    documents: contents("documents", "Put a file's documents into an index."),
    clusterSettings: {
      rule: "object",
      flag: {
        name: "cluster-setting",
        value: "name=value",
        collects: "map",
        help: "Set a setting of the cluster.",
      },
    },
    cors: {
      rule: "object",
      flag: { value: "name=value", collects: "map", help: "Let web pages in, like http.cors.*." },
    },
    tls: { rule: "object" },
    requiresTls: { rule: "boolean" },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "searchService",
  thread: "at first use",
  startsWithSettings: true,
  endpoints({ address, curl, hasPassword, settings, quote }) {
    const url = urlOf(address, { requiresTls: Boolean(settings["requiresTls"]) });
    const loginUrl = hasPassword ? url : urlOf(address, settings);
    return [{
      label: "Elasticsearch",
      url,
      ...loginUrl !== url && { loginUrl },
      command: `${curl} ${quote(`${loginUrl}/_cat/indices`)}`,
      hint: "any client",
    }];
  },
  backup: { entries: /^(?:_server(?:\.copy)?\.json|_lock|_deleted-[0-9a-f]+)$/ },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address, settings }) {
      const url = urlOf(address, settings);
      return { url, env: { ELASTICSEARCH_URL: url } };
    },
  },
} as const satisfies ServiceDefinition;
