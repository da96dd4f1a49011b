import type { ServiceDefinition } from "../../stack/definition.ts";

export const CRAWL = {
  name: "crawl",
  title: "Crawler",
  description: "Crawls a site, finds broken links and extracts values.",
  page: {
    path: "/crawl",
    title: "Crawl",
    icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  },
  isDemo: true,
  module: () => new URL("./service.ts", import.meta.url),
  factory: "crawlService",
  thread: "at first use",
} as const satisfies ServiceDefinition;
