/** Gives an object more members. It stays the same object, so the platform still accepts it. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** A class that only lends its members. */
interface Mixin {
  readonly prototype: object;
}

/** Copies the members of classes to a prototype, and returns it. */
export function copyMembers(target: object, ...mixins: Mixin[]): object {
  for (const { prototype } of mixins) {
    const { constructor: _, ...members } = Object.getOwnPropertyDescriptors(prototype);
    Object.defineProperties(target, members);
  }
  return target;
}

/** Makes a function that puts the members of classes in front of an object's own class. */
export function mixerOf(...mixins: Mixin[]): (target: object) => void {
  const prototypes = new WeakMap<object, object>();
  return (target) => {
    const base = Object.getPrototypeOf(target);
    const extend = () => copyMembers(Object.create(base), ...mixins);
    Object.setPrototypeOf(target, getOrInsert(prototypes, base, extend));
  };
}
