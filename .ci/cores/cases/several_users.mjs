/** Prints the report of the test of several users, on the installed package. */
import process from "node:process";
import * as rpc from "@groundwork/std/rpc";
import * as grpc from "@groundwork/std/rpc/grpc";
import * as web from "@groundwork/std/web";
import * as http2 from "@groundwork/std/web/http2";

const [rig, folder, count] = process.argv.slice(2);
const { checkUsers } = await import(rig);

console.log(JSON.stringify(await checkUsers({ web, http2, rpc, grpc, folder }, 1, Number(count))));
