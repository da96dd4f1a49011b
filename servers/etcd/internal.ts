/** The parts of `servers/etcd` that other units of the package use. Users cannot import this file. */
export { setRootPassword } from "./_root_password.ts";
