import { confineLinks } from "../../../servers/postgres/internal.ts";
import type { Engine } from "../../../servers/postgres/mod.ts";
import type { DriverContext } from "../../drivers/driver.ts";
import { isInTestRun } from "../../drivers/refusals.ts";
import { DEFAULT_NAME, POSTGRES } from "./definition.ts";

/** Has a server for tests link as the image does, since this machine's usual port may have the developer's data. */
export function confineTestLinks(
  engine: Engine,
  { folder, stack }: Pick<DriverContext<unknown, unknown>, "folder" | "stack">,
): void {
  const isContainerOfRun = stack?.print !== undefined && isInTestRun();
  if (folder !== undefined && !isContainerOfRun) return;
  confineLinks(engine, { port: POSTGRES.ports[0].default, user: DEFAULT_NAME });
}
