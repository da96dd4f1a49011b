import type { ServiceDefinition } from "../../stack/definition.ts";

export const LIMITER = {
  name: "limiter",
  title: "Rate limits",
  description: "Compares six rate limiting algorithms on the same traffic.",
  page: { path: "/limiter", title: "Rate limits", icon: "M5 19a9 9 0 1 1 14 0M12 14l4-5" },
  isDemo: true,
  module: () => new URL("./service.ts", import.meta.url),
  factory: "limiterService",
} as const satisfies ServiceDefinition;
