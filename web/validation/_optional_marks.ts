/** Lets a row lack the `writeOnly` properties that a schema of zod requires, by zod's public `clone()`. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { CHILDREN, findFeatures } from "./library_features.ts";

interface Definition {
  readonly [name: string]: unknown;
  readonly type: string;
  readonly shape?: Readonly<Record<string, ZodPart>>;
  readonly options?: readonly ZodPart[];
  readonly innerType?: ZodPart;
  readonly in?: ZodPart;
  readonly out?: ZodPart;
  getter?(): ZodPart;
}

interface ZodPart extends StandardSchema {
  readonly def: Definition;
  clone(def: object): ZodPart;
  meta?(): { readonly writeOnly?: unknown } | undefined;
  optional?(): ZodPart;
}

function isWriteOnly(part: ZodPart | undefined): boolean {
  if (part === undefined) return false;
  const { innerType, in: input, out } = part.def;
  return part.meta?.()?.writeOnly === true || [innerType, input, out].some(isWriteOnly);
}

/** Returns a schema like the given one in which each `writeOnly` property is optional. */
export function withOptionalMarks(schema: StandardSchema): StandardSchema {
  const copies = new Map<ZodPart, ZodPart>();

  function relax(part: ZodPart): ZodPart {
    return getOrInsert(copies, part, () => {
      if (findFeatures(part).marked.every((marked) => marked === part)) return part;

      const { type, getter, checks } = part.def;
      if (getter) return part.clone({ type, checks, getter: () => relax(getter()) });

      // A definition has getters, such as the one that makes a new default each time.
      return part.clone(Object.defineProperties({}, {
        ...Object.getOwnPropertyDescriptors(part.def),
        ...Object.getOwnPropertyDescriptors(relaxChildren(part.def)),
      }));
    });
  }

  function relaxChildren(def: Definition): object {
    const children: Record<string, unknown> = {};
    for (const name of CHILDREN) {
      const child = def[name] as ZodPart | ZodPart[] | undefined;
      if (child) children[name] = Array.isArray(child) ? child.map(relax) : relax(child);
    }

    // An alternative that fits as it is comes first, since a relaxed one may send more.
    if (def.options && def.inclusive !== false && def.discriminator === undefined) {
      children.options = [...new Set([...def.options, ...def.options.map(relax)])];
    }
    if (def.shape) children.shape = relaxShape(def.shape);
    return children;
  }

  /** The members are getters, since a shape may contain its own object. */
  function relaxShape(shape: Readonly<Record<string, ZodPart>>): object {
    const relaxed = {};
    for (const [name, member] of Object.entries(shape)) {
      const get = () => isWriteOnly(member) && member.optional?.() || relax(member);
      Object.defineProperty(relaxed, name, { get, enumerable: true, configurable: true });
    }
    return relaxed;
  }

  return relax(schema as ZodPart);
}
