import type { ServiceDefinition } from "../../stack/definition.ts";

export const PROXY = {
  name: "proxy",
  title: "Proxy",
  description: "A load balancer's upstreams, their health and their ejections.",
  page: { path: "/proxy", title: "Proxy", icon: "M3 12h18M8 12c4 0 3-7 8-7h5M8 12c4 0 3 7 8 7h5" },
  isDemo: true,
  module: () => new URL("./service.ts", import.meta.url),
  factory: "proxyService",
} as const satisfies ServiceDefinition;
