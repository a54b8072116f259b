// The wide-area network of wan.py: routes IP packets between TUN devices, with a delay and a rate for each pair.
// (Many kernels lack netem.) The arguments are the devices' file descriptors, and device N has the address 10.7.N.1.
// A line of input, "FROM TO SECONDS BYTES_A_SECOND", limits one direction. The program ends with its input.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// A packet that would wait longer for its link is dropped.
const queueTime = 100 * time.Millisecond

type packet struct {
	due   time.Time
	bytes []byte
}

type link struct {
	delay    time.Duration
	rate     float64
	freeAt   time.Time
	inFlight chan packet
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

func (l *link) send(bytes []byte) {
	if now := time.Now(); l.freeAt.Before(now) {
		l.freeAt = now
	} else if l.freeAt.Sub(now) > queueTime {
		return
	}
	l.freeAt = l.freeAt.Add(duration(float64(len(bytes)) / l.rate))
	l.inFlight <- packet{l.freeAt.Add(l.delay), append([]byte(nil), bytes...)}
}

func (l *link) deliver(device int) {
	for next := range l.inFlight {
		// time.Sleep can be a millisecond late.
		for wait := time.Until(next.due); wait > 0; wait = time.Until(next.due) {
			pause := syscall.NsecToTimespec(wait.Nanoseconds())
			syscall.Nanosleep(&pause, nil)
		}
		syscall.Write(device, next.bytes)
	}
}

func route(source int, devices []int, links []atomic.Pointer[link]) {
	buffer := make([]byte, 1<<16)
	for {
		size, err := syscall.Read(source, buffer)
		if err != nil {
			return // the device has ended with its namespace
		}
		version, to := buffer[0]>>4, int(buffer[18])
		if version != 4 || to >= len(devices) {
			continue
		}
		if limited := links[to].Load(); limited != nil {
			limited.send(buffer[:size])
		} else {
			syscall.Write(devices[to], buffer[:size])
		}
	}
}

func main() {
	var devices []int
	for _, word := range os.Args[1:] {
		device, err := strconv.Atoi(word)
		if err != nil {
			log.Fatal(err)
		}
		devices = append(devices, device)
	}
	links := make([][]atomic.Pointer[link], len(devices))
	for from, device := range devices {
		links[from] = make([]atomic.Pointer[link], len(devices))
		go route(device, devices, links[from])
	}
	for {
		var from, to int
		var delay, rate float64
		if _, err := fmt.Scanln(&from, &to, &delay, &rate); err != nil {
			return
		}
		limited := &link{delay: duration(delay), rate: rate, inFlight: make(chan packet, 1<<16)}
		go limited.deliver(devices[to])
		links[from][to].Store(limited)
	}
}
