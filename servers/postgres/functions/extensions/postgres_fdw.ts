// The functions of `postgres_fdw`. The engine keeps its definitions, and opens no connection for them.
import { unsupported } from "../../sql_error.ts";
import { Library, VOLATILE } from "../library.ts";

export function definePostgresFdw({ registry }: Library): void {
  const library = new Library(registry, "postgres_fdw");
  library.scalar("postgres_fdw_disconnect(text) -> bool", () => false, VOLATILE);
  library.scalar("postgres_fdw_disconnect_all() -> bool", () => false, VOLATILE);
  library.set(
    "postgres_fdw_get_connections() -> (server_name text, valid bool)",
    () => () => [],
    VOLATILE,
  );
  library.scalar("postgres_fdw_handler() -> fdw_handler", () => {
    throw unsupported("the handler of postgres_fdw");
  }, VOLATILE);
}
