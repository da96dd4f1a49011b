import { coerce } from "../analyzer/coercion.ts";
import { executeGuard } from "../analyzer/privileges.ts";
import { domainEntry, rootScope, storedExpr } from "../analyzer/stored.ts";
import { byName } from "../catalog/catalog.ts";
import type { Domain } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import { compiledOnce } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";

/** Returns a function that passes on the values that meet a domain's own constraints. */
export function domainCheck(
  session: ExecutorContext,
  { oid }: t.Type,
): (value: t.Value) => t.Value {
  const domain = session.catalog.get<Domain>(oid);
  return compiledOnce(session, domain, (backend) => {
    const type = backend.catalog.type(oid);
    const scope = rootScope(backend);
    const { entry, slots } = domainEntry(scope, domain);
    const checks = backend.catalog.children(domain.oid, "constraint").filter((one) =>
      one.type === "check"
    ).sort(byName);
    const evaluate = rowFunction(
      scope,
      slots,
      checks.map(({ expr }) => coerce(scope, storedExpr(scope, expr, () => [entry]), t.bool)),
    );
    const guardExecute = executeGuard(scope);
    const { notNull, typmod } = domain.value;
    return (value: t.Value) => {
      guardExecute();
      if (value === null && notNull) {
        throw new SqlError("23502", `domain ${type.sqlName} does not allow null values`, {
          schema: backend.catalog.get(domain.schema).name,
          dataType: domain.name,
        });
      }
      if (value !== null && typmod >= 0) value = type.base!.modifier!.apply(value, typmod, false);
      const failed = checks[evaluate([value]).indexOf(false)];
      if (!failed) return value;
      throw new SqlError(
        "23514",
        `value for domain ${type.sqlName} violates check constraint "${failed.name}"`,
        {
          schema: backend.catalog.get(domain.schema).name,
          dataType: domain.name,
          constraint: failed.name,
        },
      );
    };
  });
}
