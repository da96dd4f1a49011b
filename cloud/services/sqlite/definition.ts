import { whyNoSqlite } from "../../../_internal/runtime.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

/** The database in the service's folder. */
export const FILE_NAME = "stack.db";

export const SQLITE = {
  name: "sqlite",
  id: "orm",
  title: "SQLite",
  description: "A SQLite database, with a page for its tables and for statements.",
  page: {
    path: "/orm",
    group: "Databases",
    title: "SQLite",
    icon:
      "M12 3c4.500 0 7.500 1.300 7.500 3S16.500 9 12 9 4.500 7.700 4.500 6 7.500 3 12 3zM4.500 6v6c0 1.700 3 3 7.500 3s7.500-1.300 7.500-3V6M4.500 12v6c0 1.700 3 3 7.500 3s7.500-1.300 7.500-3v-6",
  },
  settings: {
    init: { rule: "strings", isPath: true },
    samples: { rule: "boolean", default: false, demo: true },
  },
  module: () => new URL("./service.ts", import.meta.url),
  whyUnavailable: whyNoSqlite,
  factory: "ormService",
  endpoints({ folder, program, quote }) {
    const url = `sqlite:${folder}/${FILE_NAME}`;
    return [{ label: "SQLite", url, command: `${program} orm shell ${quote(url)}` }];
  },
  backup: { entries: /^(?:stack\.db(?:-wal|-shm|-journal)?)$/ },
} as const satisfies ServiceDefinition;
