package stream

// A workerPool has the goroutines that process a stream's requests. A new worker starts only if all others
// are busy. Idle workers exit gradually. The stream's mutex guards the pool.
type workerPool struct {
	queue    []*job
	head     int // index of the next job in queue
	idle     int // workers that wait for jobReady, without those already signalled
	minIdle  int // the lowest value of idle since the last retireIdleLocked
	retiring int // how many workers are to exit
}

// enqueueJobLocked hands j to a worker.
func (s *stream) enqueueJobLocked(j *job) {
	w := &s.workers
	w.queue = append(w.queue, j)
	if w.idle == 0 {
		s.wg.Go(s.work)
		return
	}
	w.idle--
	w.minIdle = min(w.minIdle, w.idle)
	s.jobReady.Signal()
}

// nextLocked returns the oldest queued job, or nil.
func (w *workerPool) nextLocked() *job {
	if w.head == len(w.queue) {
		return nil
	}
	j := w.queue[w.head]
	w.queue[w.head] = nil
	if w.head++; w.head == len(w.queue) {
		w.queue, w.head = w.queue[:0], 0
	}
	return j
}

// work processes jobs until the worker is to exit or the stream has ended.
func (s *stream) work() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		j := s.workers.nextLocked()
		switch {
		case j != nil:
			s.mu.Unlock()
			s.process(j)
			s.mu.Lock()
			sends := s.becomeSenderLocked()
			s.finishLocked(j)
			if sends {
				s.sendAsWorkerLocked()
			}
		case s.ended:
			return
		case s.workers.retiring > 0:
			s.workers.retiring--
			return
		default:
			s.workers.idle++
			s.jobReady.Wait()
		}
	}
}

// retireIdleLocked ends half of the workers that were idle all the time since the last call. If no request is in
// progress, it also frees the memory kept for reuse.
func (s *stream) retireIdleLocked() {
	w := &s.workers
	for n := (w.minIdle + 1) / 2; n > 0 && w.idle > 0; n-- {
		w.idle--
		w.retiring++
		s.jobReady.Signal()
	}
	w.minIdle = w.idle
	if len(s.inFlight) == 0 {
		s.freeJobs, s.committed, s.spareCommitted = nil, nil, nil
		if w.head == len(w.queue) {
			w.queue, w.head = nil, 0
		}
		if s.out.isEmpty() {
			s.out.current, s.out.spare = nil, nil
		}
	}
}
