/** The assertion that the type fixtures share. Nothing here runs. */

/** Whether two types are identical, including their optional and readonly members. */
export type IsIdentical<A, B> = (<X>() => X extends A ? 1 : 2) extends
  (<X>() => X extends B ? 1 : 2) ? true : false;

/** Compiles only if the two types are identical. */
export declare function identical<A, B>(
  ...proof: IsIdentical<A, B> extends true ? [] : [never]
): void;
