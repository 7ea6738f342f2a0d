// DATABASE_URL names a test database. With several test files, run vitest with --no-file-parallelism.
import pg from "pg";
import { Busy, Halted, OutcomeUnknown, Ql3 } from "ql3-client";
import { afterAll, beforeEach, expect, test, vi } from "vitest";

const db = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const ql3 = new Ql3(process.env.DATABASE_URL);
const provider = vi.fn(async () => "ch_71");
const charge = () => ql3.once({ request: "order-17", item: "payment", action: "charge" }, provider);

beforeEach(async () => {
  await db.query("SELECT ql3.ql3_test_reset()");
  provider.mockClear();
});
afterAll(() => db.end());

test("a retry charges once", async () => {
  expect([await charge(), await charge()]).toEqual(["ch_71", "ch_71"]);
  expect(provider).toHaveBeenCalledOnce();
});

test("a dead caller leaves the outcome unknown", async () => {
  await charge();
  await db.query("SELECT ql3.ql3_test_lose_outcome('order-17', 'payment')");
  await expect(charge()).rejects.toThrow(Busy);
  await db.query("SELECT ql3.ql3_test_advance('5 min')");
  await expect(charge()).rejects.toThrow(OutcomeUnknown);
  expect(provider).toHaveBeenCalledOnce();
});

test("a halt stops the charge", async () => {
  await db.query("SELECT ql3.ql3_halt_dispatch('test')");
  await expect(charge()).rejects.toThrow(Halted);
  expect(provider).not.toHaveBeenCalled();
});
