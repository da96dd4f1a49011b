// `(a, b) > (x, y)` is planned as `a > x OR (a = x AND b > y)`, in which an index finds its bounds.
// That form has `a` and `x` twice, but their calls must run once.
import { contains, type Expr, type Slot, withoutRelabeling } from "./expr.ts";
import { isDomainCheck, isObservable } from "./observable.ts";
import { freeSlots } from "./plan.ts";

/** Makes the equality of a row comparison reuse the operands of the inequality before it. */
export function withSharedFields(scope: { newSlot(type: Expr["type"]): Slot }, expr: Expr): Expr {
  const plain = { ...expr, comparesRows: undefined };
  const [inequality, rest] = expr.args as [Expr, Expr];
  const tie = rest.kind === "and" ? rest.args[0]! : rest;
  const hasSameFields = inequality.kind === "call" && tie.isUncharged &&
    tie.args.every(({ type }, i) => type.oid === inequality.args[i]!.type.oid);
  if (!hasSameFields) return plain;

  const slots = inequality.args.map(({ type }) => scope.newSlot(type));
  const overSlots = (test: Expr): Expr => (
    { ...test, args: test.args.map(({ type }, i) => ({ ...slots[i]!, type })) }
  );
  const onTie = tie === rest
    ? overSlots(tie)
    : { ...rest, args: rest.args.with(0, overSlots(tie)) };
  return slots.reduceRight<Expr>(
    (body, { slot }, i) => (
      { kind: "let", type: body.type, slot, args: [inequality.args[i]!, body] }
    ),
    { ...plain, args: [overSlots(inequality), onTie] },
  );
}

function fieldsIn(test: Expr, isInRow = false): Expr[] {
  if (test.kind === "and" || test.kind === "or") {
    return test.args.flatMap((arg) => fieldsIn(arg, isInRow || test.comparesRows));
  }
  return isInRow ? test.args.map(withoutRelabeling) : [];
}

/** The fields with stable calls that the row comparisons in `tests` compute without `columns`. */
export function stableBounds(tests: readonly Expr[], columns: readonly number[]): Expr[] {
  return tests.flatMap((test) => fieldsIn(test)).filter((field) =>
    isObservable(field) && !contains(field, isDomainCheck) &&
    !freeSlots(field).some((slot) => columns.includes(slot))
  );
}
