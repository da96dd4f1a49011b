import type { ServiceDefinition } from "../../stack/definition.ts";

export const PLAYGROUND = {
  name: "playground",
  title: "Playground",
  description: "JSON and the Monkey language, to try in the browser.",
  page: { path: "/playground", title: "Playground", icon: "M5 4.500v15l14-7.500z" },
  isDemo: true,
  module: () => new URL("./service.ts", import.meta.url),
  factory: "playgroundService",
  thread: "at first use",
} as const satisfies ServiceDefinition;
