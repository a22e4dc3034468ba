// The TypeScript client's program of the scenario crowd. crowd.go describes its arguments and its output.
import { Lockkeeper } from "lockkeeper-client";

const locks = new Lockkeeper({ endpoints: process.argv[2] });
const [workers, handOvers] = process.argv.slice(3).map(Number);
let [turns, began] = [0, 0];

function takeTurn() {
  turns++;
  if (turns === workers) {
    began = performance.now();
  } else if (turns === workers + handOvers) {
    console.log(`${performance.now() - began}ms`);
    process.exit(0); // the member stops too
  }
}

async function work() {
  for (;;) await locks.request("bench/crowd", takeTurn);
}

await Promise.all(Array.from({ length: workers }, work));
