// Makes a UDP transport with a key, and prints whether that is possible.
import { clusterKey, UdpTransport } from "metalraft";

const keys = { current: [clusterKey(new Uint8Array(32).fill(7))] };
try {
  new UdpTransport({ cluster: 1n, id: 1, host: "127.0.0.1", port: 0, keys });
  console.log("accepted");
} catch (error) {
  console.log(String(error));
}
