/**
 * Password hashes.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export { bcryptSalt, bcryptSteps } from "../_internal/bcrypt.ts";
