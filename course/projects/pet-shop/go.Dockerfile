FROM golang:1.26-trixie AS store
WORKDIR /app
ENV HOST=0.0.0.0 PORT=4001
COPY store.go .
RUN go build -o store store.go
CMD ["./store"]

FROM store
COPY go.* *.go page.html ./
RUN go build -o server .
CMD ["./server"]
