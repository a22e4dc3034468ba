// Live updates. A browser opens at most six connections to a host over HTTP/1.1, so only one tab reads the event stream
// and passes the changes on. Hidden tabs neither read nor load anything.
import { useEffect, useRef, useState } from './vendor/hooks.js'
import { shared } from './api.js'

/** @typedef {{names: string[], all?: boolean}} Change names whose queues have changed; all: any may have changed */

/** Whether changes arrive as events. Otherwise views load their data every few seconds. */
export const streaming = shared(false)

const listeners = new Set()
const notify = change => { for (const listener of [...listeners]) listener(change) }
document.addEventListener('visibilitychange', () => notify({ names: [], all: true })) // hidden tabs have not loaded anything

const kinds = ['acquired', 'released', 'lost', 'waiting', 'left', 'deadlock']
const collectTime = 50 // milliseconds; changes within this time are passed on together
const maxEvents = 500 // per second; more would keep the browser and the member busy, so the page polls for a while
const pollTime = 5000 // milliseconds between two loads without events
const pause = 20_000 // milliseconds until the next attempt after the stream was refused, or had too many events

// A proxy may serve several clusters under one host, each below its own path. Only tabs of the same path share a stream.
const streamName = `lockkeeper ${new URL('..', location.href).pathname}`
const channel = new BroadcastChannel(streamName)
let reads = false // this tab reads the stream
let source // EventSource

channel.onmessage = ({ data }) => {
  if (data.change) notify(data.change)
  if (data.streaming !== undefined) streaming.set(data.streaming)
  if (data.hello && reads) channel.postMessage({ streaming: streaming.get() })
}

function setStreaming(on) {
  streaming.set(on)
  channel.postMessage({ streaming: on })
}

// read reads the event stream until the signal aborts.
function read(signal) {
  let names = new Set(), all = false, timer = 0, retry = 0, events = 0
  const flush = () => {
    timer = 0
    const change = { names: [...names], all }
    names = new Set()
    all = false
    notify(change)
    channel.postMessage({ change })
  }
  const collect = () => { timer ||= setTimeout(flush, collectTime) }
  const pauseStream = () => {
    source.close()
    setStreaming(false)
    retry = setTimeout(open, pause)
  }
  const open = () => {
    source = new EventSource('../v1/events?interval=1s') // a write for each event would cost the member too much
    source.onopen = () => {
      all = true // something may have changed while there was no stream
      collect()
      setStreaming(true)
    }
    source.onerror = () => {
      if (source.readyState === EventSource.CLOSED) pauseStream() // the answer was an error
      else setStreaming(false) // the browser connects again
    }
    source.addEventListener('gap', () => {
      all = true
      collect()
    })
    for (const kind of kinds) {
      source.addEventListener(kind, event => {
        names.add(JSON.parse(event.data).name)
        collect()
        if (++events > maxEvents) pauseStream()
      })
    }
  }
  const everySecond = setInterval(() => { events = 0 }, 1000)
  open()
  signal.addEventListener('abort', () => {
    source.close()
    clearTimeout(timer)
    clearTimeout(retry)
    clearInterval(everySecond)
  })
}

/** Lets this tab take its turn to read the stream while it is visible. Returns a function that stops it. */
export function startLive() {
  let turn, ended = false
  const follow = () => {
    turn?.abort()
    turn = undefined
    reads = false
    if (ended || document.hidden) return
    if (!navigator.locks) return // browsers offer Web Locks only at localhost, at loopback addresses and over TLS
    channel.postMessage({ hello: true })
    const { signal } = turn = new AbortController()
    navigator.locks.request(streamName, { signal }, () => new Promise(done => {
      if (signal.aborted) return done()
      reads = true
      signal.addEventListener('abort', done)
      read(signal)
    })).catch(() => {}) // aborted while it waited
  }
  document.addEventListener('visibilitychange', follow)
  follow()
  return () => {
    ended = true
    document.removeEventListener('visibilitychange', follow)
    follow()
  }
}

const reloadTime = 15_000

/**
 * Loads the data of a view, and loads them again when they may have changed. While that takes long, or fails, the view
 * keeps the old data, with the time when they were loaded.
 * @template T
 * @param {() => Promise<T>} load
 * @param {unknown[]} inputs the values on which load depends
 * @param {(change: Change) => boolean} [isAffected] whether a change concerns the view; absent: always
 * @param {number | ((data: T) => number | undefined)} [every] the longest time between two loads, in milliseconds
 * @returns {{data?: T, error?: Error & {code?: string}, at: number, waitsSince: () => number, reload: () => Promise<void>}}
 */
export function useLoad(load, inputs, isAffected = () => true, every = reloadTime) {
  const [result, setResult] = useState({ at: 0 })
  const latest = useRef()
  latest.current = { load, isAffected }
  const loader = useRef({ reload: async () => {}, began: 0 })
  useEffect(() => {
    let ended = false, running, again = false, timer = 0, idleUntil = 0
    let pause = typeof every === 'number' ? every : reloadTime
    const run = async () => {
      const began = performance.now()
      const at = loader.current.began = Date.now() // the data may be as old as the request
      try {
        const data = await latest.current.load()
        if (typeof every === 'function') pause = every(data) ?? reloadTime
        if (!ended) setResult({ data, at })
      } catch (error) {
        if (!ended) setResult(old => ({ ...old, error }))
      }
      // A busy queue, or a slow member, must not keep the page loading all the time.
      idleUntil = performance.now() + Math.min(15_000, Math.max(2000, 19 * (performance.now() - began)))
    }
    const start = () => {
      clearTimeout(timer)
      running ||= run().finally(() => {
        running = undefined
        loader.current.began = 0
        if (!ended && !document.hidden) schedule(again ? 0 : streaming.get() ? pause : Math.min(pause, pollTime))
        again = false
      })
      return running
    }
    const schedule = delay => {
      clearTimeout(timer)
      timer = setTimeout(start, Math.max(delay, idleUntil - performance.now()))
    }
    const listener = change => {
      if (document.hidden || !change.all && !latest.current.isAffected(change)) return
      if (running) again = true
      else schedule(0)
    }
    loader.current.reload = async () => {
      await running // it may have begun before the change that the caller wants to see
      await start()
    }
    listeners.add(listener)
    start()
    return () => {
      ended = true
      clearTimeout(timer)
      listeners.delete(listener)
    }
  }, inputs)
  return { ...result, waitsSince: () => loader.current.began, reload: () => loader.current.reload() }
}

/** The time by this computer's clock, in milliseconds. Parts that use it are drawn again every second. */
const second = shared(Date.now())
setInterval(() => { if (!document.hidden) second.set(Date.now()) }, 1000)
export const useSecond = () => second.use()
