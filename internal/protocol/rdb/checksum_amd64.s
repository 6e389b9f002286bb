#include "textflag.h"

// FOLD moves 16 bytes one block ahead, and adds the data that it finds there.
#define FOLD(lane, offset) \
	MOVO      lane, X5        \
	PCLMULQDQ $0x00, X4, lane \
	PCLMULQDQ $0x11, X4, X5   \
	MOVOU     offset(SI), X6  \
	PXOR      X5, lane        \
	PXOR      X6, lane

// func fold(block *[64]byte, sum uint64, data []byte)
TEXT ·fold(SB), NOSPLIT, $0-40
	MOVQ block+0(FP), DI
	MOVQ sum+8(FP), X5
	MOVQ data_base+16(FP), SI
	MOVQ data_len+24(FP), CX

	MOVOU 0(SI), X0
	MOVOU 16(SI), X1
	MOVOU 32(SI), X2
	MOVOU 48(SI), X3
	PXOR  X5, X0

	// The factors are x^575 and x^511 modulo the polynomial, reflected.
	MOVQ       $0xaf86efb16d9ab4fb, AX
	MOVQ       AX, X4
	MOVQ       $0xf49784a634f014e4, AX
	MOVQ       AX, X5
	PUNPCKLQDQ X5, X4

loop:
	ADDQ $64, SI
	SUBQ $64, CX
	FOLD(X0, 0)
	FOLD(X1, 16)
	FOLD(X2, 32)
	FOLD(X3, 48)
	CMPQ CX, $64
	JGT  loop

	MOVOU X0, 0(DI)
	MOVOU X1, 16(DI)
	MOVOU X2, 32(DI)
	MOVOU X3, 48(DI)
	RET
